# Synthetic images from four scanners, one at each hospital. The optimal classifier is known and has an accuracy
# of 97.5 %. G and the single hospitals have too few images to approach it; the coalition has enough.
scenario: scanners
description: Four hospitals with different scanners learn to detect lesions; the joint model beats every local one.
seed: 42
rounds: 10
hospitals: by-site

data:
  source: scanners
  global_fraction: 10 %
  local_fraction: 10 %
  prepare: {scale: false}

model: {kind: cnn, channels: [8, 16]}

training: {scheme: fedavg, epochs: 1, learning_rate: 0.05}
