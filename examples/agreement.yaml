# Four hospitals agree by a custom protocol:
#   tclearn run examples/agreement.yaml --allow-code
#   tclearn explore examples/agreement.yaml --allow-code
scenario: agreement
description: Four hospitals learn three rounds, and agree by the Tendermint of examples/tendermint.py.
hospitals: 4
rounds: 3
protocol: {name: tendermint.py}
