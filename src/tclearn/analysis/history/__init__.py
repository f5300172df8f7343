"""The history of one slot: who signed, received and decided what, in order.

steps              a history as a value
recorder           builds one from the inputs and outputs of nodes
wording            statements in words
rules              what a quorum or a blocking set causes in SCP and PBFT
reasons            explains a step or a wait by the hospital's quorum set
folding            finds the rounds that only repeat earlier ones
faults             faulty lanes, and the steps of the network
run_trace          the histories in the trace of a run
run_slots          the same with a stored run's faults and quorum sets; the reason for its halt
traced_statements  statements from their lines in that trace
trial              the history of a trial, which is run again
"""
