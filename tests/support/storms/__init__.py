"""The test of liveness: a random storm, and then calm, after which the ledger must end.

In a storm, the limits are tiny. The liars help just enough hospitals, and flood the others. Correct
hospitals are cut off, and restart at any statement. In the calm, all correct hospitals run and hear
each other. The liars are then silent for good, because their votes would hide most halts.
A scheduled storm has no liar, and only the outages of its scenario.
With random quorum sets, only the intact hospitals must agree, and only under SCP must they end.

weather     draws all that determines a storm, and founds its coalition
trust       draws networks of trust, and finds their intact hospitals by brute force
schedule    draws the faults of a scheduled storm, and the bad links of any
storm       the faults, and the verdict on a run
fidelities  plays a storm with whole hospitals, or as a light one without a ledger
invariant   checks at each hospital that it can prove its votes, which fails long before a halt
"""
