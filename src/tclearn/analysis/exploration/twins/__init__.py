"""The twins search: faulty hospitals run twice under one key, while the network is partitioned.

Two honest copies (*twins*) that see different messages equivocate without any attack code. An
*instance* is one running copy of a hospital, and a *cut* is a partition of the instances into two
sides. An instance may decide only the values that are *justified* at it. A failing case is *shrunk*
by trying simpler variants until none of them fails. The modules are:

    case            one test case, its textual id, and its simpler variants for shrinking
    space           all cases, numbered
    instance        one running copy of a hospital, with each of its steps computed once
    judging         the values that each instance may decide
    configurations  the state of a case between two rounds
    lockstep        plays a case round by round
    search          plays cases until a violation or a limit
    trace           describes a case

Source: Bano et al., Twins: BFT Systems Made Robust (OPODIS 2021); Winter et al., Randomized Testing
of Byzantine Fault Tolerant Algorithms (OOPSLA 2023).
"""
