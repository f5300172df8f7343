# Four hospitals learn to outline the hippocampus in MRI volumes, with a 3-D U-Net of 20,395 parameters.
#
# Data: Task04_Hippocampus.tar of the Medical Segmentation Decathlon, from http://medicaldecathlon.com (Vanderbilt
# University Medical Center; Antonelli et al., Nature Communications 2022; CC BY-SA 4.0). Unpack it next to this file,
# or give its folder with --set data.source=FOLDER. Reading it needs `pip install nibabel`.
#
# The files name neither sites nor patients, so the volumes are dealt out at random. Neighbouring files seem to show one
# person, which may flatter the score.
scenario: hippocampus
description: Four hospitals train a 3-D U-Net on MRI volumes of the hippocampus.
seed: 1
rounds: 12
task: segmentation
hospitals: 4

data:
  source: Task04_Hippocampus/
  patient: each-row          # the files do not say which two volumes are of one person
  image_size: [32, 48, 32]   # cuts off a few labelled voxels, and takes less than half the time
  global_fraction: 16 %
  test_fraction: 20 %

model: {kind: unet, channels: [8, 16]}

training:
  scheme: fedavg
  optimizer: adam
  learning_rate: 0.01
  batch_size: 2
  epochs: 3
  baselines: none

selection: {}
proof: {norm_bound: 16, rounding: unbiased}
