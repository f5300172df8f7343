"""Searches in which an attacker controls every delivery, every timer and the liars' keys.

A *liar* is a Byzantine hospital, and a *lie* is any statement that the attacker makes it sign.
A *schedule* lists the attacker's *moves*, and a `Testbed` holds what all runs of one system share.
The network *heals* when the liars fall silent and all messages arrive. It is *timely* if messages
arrive at once while the liars go on. A *milestone* is a protocol stage that a value has reached,
such as "A is prepared". The values are called A, B and C, and an honest hospital may decide one
only once it is *justified* there. The liars *block* a hospital if it has no quorum without them.

schedule     the attacker's moves, and their textual id
features     the round, values and progress of a statement, for any protocol
lies         the statements that liars can sign
replica      one honest hospital
execution    plays moves and checks the properties
attacker     draws moves at random
sampling     prepares a testbed, with sample messages of a custom protocol
slicing      cuts a schedule down to the causes of a decision
double_votes finds the lies that excuse a stall
attacks      plays one run of the guided search
guided       the coverage-guided search
timely       a run whose network becomes timely while the liars go on
stalling     draws the moves that hold off a decision there
leading      draws the stalling moves that only a leader can make
livelock     the search for a livelock
steps        the lockstep class of each built-in protocol
systematic   the complete search of that class
witness      minimises a violating schedule and describes it
"""
