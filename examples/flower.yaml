# flower_task.py and flower_client.py are a Flower app. flower_ported.py replaces the client.
# tclearn run flower.yaml --allow-code
scenario: flower-client
description: A ported Flower client with BatchNorm, AdamW, a schedule and augmentation, under norm proofs.
rounds: 4
hospitals: 4
data: {source: scanners}
model: {kind: module, file: flower_task.py, name: Net}
training:
  scheme: fedavg
  loop: flower_ported.py:fit
  epochs: 2
  learning_rate: 0.01
  baselines: none
proof: {norm_bound: 4}
