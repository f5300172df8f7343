"""Demonstrations of passages of the source articles. Runs, audits and studies need none of them.

Each folder holds its own computation, its `wording` and its `commands`. The commands load at
startup, so they import heavy libraries only in their bodies.

    classical    records sent to a central learner, with certificates and signatures
    papers       the experiments of the articles, and the protocols that they compare with
    unlearning   how much a model retains of patients who have withdrawn
    watermarks   watermarks and seals in models and data
    screening    screening under encryption, and a patient's personal vault
"""
