"""Reconstructs one slot for a sequence diagram: who signed, received and decided what.

A *lane* is one hospital or twin, as a column of a sequence diagram. A *trial* is a consensus-only
run, without training or ledger.

steps              a history as a value
recorder           builds one from the inputs and outputs of nodes
wording            statements in words
rules              what a quorum or a blocking set causes in SCP and PBFT
reasons            explains a step or a wait by the hospital's quorum set
folding            finds the rounds that only repeat earlier ones
faults             faulty lanes, and the steps of the network
run_trace          the histories in the trace of a run
run_slots          adds a stored run's faults and quorum sets to those, and explains its halt
traced_statements  statements from their lines in that trace
trial              the history of a trial, which is run again
"""
