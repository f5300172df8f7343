# Four hospitals fine-tune all 11.2 million parameters of a pretrained ResNet-18, under norm proofs and masks.
#
# Data: pneumoniamnist.npz of MedMNIST v2, from https://medmnist.com (Yang et al., Scientific Data 2023; chest X-rays of
# Kermany et al., Cell 2018; CC BY 4.0). Save it next to this file, or give it with --data FILE.
# resnet.py downloads its weights (47 MB), and needs `pip install huggingface_hub`.
# A run takes minutes, and several gigabytes of memory. It trains for only one round, so its model is not yet usable.
scenario: resnet
description: Four hospitals fine-tune a pretrained ResNet-18 on chest X-rays, under norm proofs and masks.
seed: 1
rounds: 1
hospitals: 4

data:
  source: pneumoniamnist.npz
  prepare: {normalise: channel}
  local_fraction: 10 %

model: {kind: module, file: resnet.py}

training:
  scheme: fedavg
  optimizer: adam
  learning_rate: 0.0007
  batch_size: 16
  steps: 20
  baselines: none

validation: {batch_size: 64}
proof: {norm_bound: 10}
protection: {aggregation: masking}
