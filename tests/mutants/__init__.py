"""Code that is broken on purpose, to show that searches and tests notice.

catalogue    protocols without one of their rules
held_out     ten more, to which the searches were not tuned
program      the command `tclearn` with one of them
hunting      runs that command and reads its findings
defences     the protections of updates, each with the test that fails without it
checks       the same for checks of the verifier that the corpus cannot reach
faults       the places where a check can be broken, each with a switch
drawn        plants a random sample of those, and counts how many the tests notice
"""
