# What each case adds to a tiny scenario. Together they reach the arithmetic that the library lacks.
# Two colluders send equal updates, so the rules meet exact ties.
normal-draws:
  model: {kind: mlp, hidden: [16], start: he}
  training: {server: {}, steps: 3}
  combination: {rules: [centred-clipping]}
  faults: [{kind: poison, hospital: 2, attack: gaussian, sigma: 0.01}]
selection:
  training: {steps: 5, batch_size: all, weight_decay: 0.01}
  selection: {}
  faults: [{kind: poison, hospital: 2, attack: just-kept}]
mixing:
  hospitals: 7
  combination: {rules: [nearest-neighbour-mixing, multi-krum]}
  faults: [{kind: poison, hospital: [1, 2], attack: a-little}]
bulyan:
  hospitals: 7
  combination: {rules: [bulyan]}
  faults: [{kind: poison, hospital: [1, 2], attack: min-max}]
geometric-median:
  hospitals: 7
  combination: {rules: [clip, geometric-median]}
  faults: [{kind: poison, hospital: [1, 2], attack: opposite-noise}]
client-momentum:
  hospitals: 7
  training: {steps: 1, client_momentum: 0.9}
  combination: {rules: [bucketing, median]}
  faults: [{kind: poison, hospital: 2, attack: inner-product, factor: auto}]
trust-root:
  data: {root_fraction: 5 %}
  training: {optimizer: adamw, learning_rate: 0.02, class_weights: balanced}
  combination: {rules: [trust-root]}
admission:
  admission: {}
  combination: {rules: [trimmed-mean]}
  faults: [{kind: poison, hospital: 2, attack: within}]
vote-by-autograd:
  model: {kind: mlp, hidden: [8]}
  training: {scheme: sequential}
  faults: [{kind: poison, hospital: 2, attack: within, goal: harm}]
vote-in-numpy:
  training: {scheme: sequential}
  faults: [{kind: poison, hospital: 2, attack: within, goal: block}]
noised-updates:
  privacy: {level: hospital, epsilon: 50}
unet: &unet
  task: segmentation
  rounds: 1
  data: lesion-masks
  model: {kind: unet, channels: [2]}
  training: {optimizer: adam, learning_rate: 0.02, steps: 3}
guided-unet:
  <<: *unet
  proof: {guide: root}
