"""MiniLM with LoRA adapters, for short notes. Needs `pip install transformers peft`.

The weights are sentence-transformers/all-MiniLM-L6-v2 (Apache-2.0).
"""

from peft import LoraConfig, get_peft_model
from torch import Tensor, nn
from transformers import AutoModel

NAME = "sentence-transformers/all-MiniLM-L6-v2"


class Model(nn.Module):
    """The frozen encoder under a new head. Only the adapters and the head are trained."""

    def __init__(self, classes: int, rank: int = 4) -> None:
        super().__init__()
        encoder = AutoModel.from_pretrained(NAME)
        adapters = LoraConfig(r=rank, target_modules=["query", "value"])
        self.encoder = get_peft_model(encoder, adapters)
        self.head = nn.Linear(encoder.config.hidden_size, classes)

    def forward(self, ids: Tensor) -> Tensor:
        """Classify each note by the state of its first token. The id 0 is padding."""
        states = self.encoder(input_ids=ids, attention_mask=ids != 0).last_hidden_state
        logits: Tensor = self.head(states[:, 0])
        return logits
