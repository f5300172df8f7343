"""A client for Flower's Message API, which its quickstart uses. flower_ported.py replaces it."""

import torch
from flower_task import Net, train
from flwr.app import ArrayRecord, Context, Message, MetricRecord, RecordDict
from flwr.clientapp import ClientApp
from torch.utils.data import DataLoader, TensorDataset

app = ClientApp()


@app.train()
def fit(request: Message, context: Context) -> Message:
    net = Net()
    net.load_state_dict(request.content["arrays"].to_torch_state_dict())
    dataset = TensorDataset(*torch.load(f"hospital-{context.node_config['partition-id']}.pt"))
    loader = DataLoader(dataset, context.run_config["batch-size"], shuffle=True)
    config = request.content["config"]
    learning_rate = config["lr"] * 0.9 ** config["server-round"]
    train(net, loader, context.run_config["local-epochs"], learning_rate, "cpu")
    weight = MetricRecord({"num-examples": len(dataset)})
    reply = RecordDict({"arrays": ArrayRecord(net.state_dict()), "metrics": weight})
    return Message(reply, reply_to=request)
