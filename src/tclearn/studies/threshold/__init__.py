"""Finds how many malicious hospitals a scenario tolerates, for `tclearn threshold`.

A *full run* simulates training, messages and cryptography, and is about ten times as slow as a
*plain* run, which only trains. The *control* is the scenario without attackers. A number of
attackers is *decided* once the confidence interval of its drop lies on one side of the margin.
Attackers *frame* an honest hospital if they get it quarantined.

The ledger's four thresholds come from a study of consensus alone, and full runs confirm them. The
model's threshold comes from a search for the worst attack, which is chosen on some seeds and
measured on others. Start with `measuring`, which runs all steps in order and fills a `result`.
Source: docs/spec/threshold-search.md.

A *row* of the result is the threshold of one failure: model, halt, reject, accept or fork. A *role*
is the behaviour of one attacker, and a *plan* gives a role to each hospital of a *team*. A plan's
*drop* is how much it lowers the score on the test set T, and the *margin* is the tolerated drop.
An *aimed* attack is a targeted one: against one class, or with a backdoor. A *screen* is a
shortened run. G is the shared validation set, and L a hospital's local one.

The ledger
    memberships, failed_changes   the members and quorum sets that have to be tested
    ledger_thresholds, stranding  the rows halt, reject, accept and fork
    committees                    those rows if voters are drawn

The model
    model_threshold               the row, read from the drop of each number of attackers
    climb, drops                  which numbers are tried, and the drop of each
    search, population, effort    the worst plan of one number
    attacks, plan_space           the roles of attackers, and the plans that combine them
    declared_attacks              the scenario's own poisoners
    withholding                   attackers who poison nothing
    delay                         whether more rounds undo the harm of silent leaders
    defences                      the setting that helps most against the attack that won

The harms that tolerated attackers can still do
    aimed_attacks, aims           a missed class and backdoors, and their targets
    aimed_contest, victims        the worst of each kind, by the errors on its victims
    aimed_harm                    the result

The votes
    votes, rejecters              the models that liars block or pass on the scenario's data

Shared by these
    designs, break_scenarios      the studies and scenarios that are derived from the user's
    scoring, attack_runs          paired runs, as the search asks for them and a worker makes them
    run_cache, coalition_cache    the runs and coalitions that are computed only once
    directory, saved_runs         the folder, and what an interrupted measurement resumes from
    misfits                       the optional steps that cannot run on a scenario
    progress                      the work that is done, and the work that is left
"""
