# Five hospitals fit a Cox model to generated times until relapse, and vote on its c-index.
# One of them reverses its updates. The others reject its models, because the loss of score is
# more than the sampling error of G explains. The smallest L has too few relapses for a score.
scenario: survival
description: A Cox model of time to relapse; one of five hospitals reverses its updates and is rejected.
task: survival
rounds: 10
hospitals: by-site
data: {source: relapse}
model: {kind: logistic}
training: {optimizer: adam, learning_rate: 0.02, batch_size: 64, epochs: 2}
faults:
  - {kind: poison, attack: sign-flip, factor: 20, hospital: south}
