# Four real hospitals learn to recognise coronary heart disease, with a logistic model.
#
# Data: the four files processed.*.data of the UCI Heart Disease data set, from https://doi.org/10.24432/C52P4X
# (Janosi, Steinbrunn, Pfisterer and Detrano; CC BY 4.0). Put them next to this file.
#
# The benchmarks use FLamby's version of these files instead (Fed-Heart-Disease, https://github.com/owkin/FLamby), as one
# table heart.csv: its 740 complete rows of age, sex, cp, trestbps, chol, fbs, restecg, thalach, exang and oldpeak, with
# `disease` (0 or 1), `site` (named as below) and FLamby's `fold` (train or test).
scenario: heart
description: Four real hospitals learn to recognise heart disease.
seed: 1
rounds: 8
hospitals: by-site

data:
  source:
    cleveland: processed.cleveland.data
    hungarian: processed.hungarian.data
    switzerland: processed.switzerland.data
    va: processed.va.data
  prepare: {fit: federated, impute: mean}
  global_fraction: 10 %
  local_fraction: 23.5 %

model: {kind: logistic}
training: {scheme: fedavg, steps: 10, batch_size: 20, learning_rate: 0.1, weight_decay: 0.5}
validation: {epsilon_global: auto, epsilon_local: auto}
selection: {}
proof: {norm_bound: 0.3}   # near the norm of honest updates; a looser bound lets one poisoner outweigh the others
