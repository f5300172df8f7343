# Synthetic slices from four scanners, each with a mask of an organ and its lesion. Hospitals vote on the likelihood
# of the true masks, because Dice stays at 0 while a network still predicts only background. The result is Dice on T.
scenario: segmentation
description: Four hospitals train a U-Net to outline lesions; a hospital that sends reversed updates is outvoted.
seed: 42
rounds: 6
task: segmentation
hospitals: by-site

data:
  source: lesion-masks
  global_fraction: 10 %
  local_fraction: 15 %

model: {kind: unet, channels: [8, 16]}

training: {optimizer: adam, learning_rate: 0.02, batch_size: 8, epochs: 4, baselines: none}

faults:
  - {kind: poison, hospital: last, attack: sign-flip, factor: 5}
