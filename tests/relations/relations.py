"""Ten relations, which give the numbers of a run a second source.

A relation yields triples of a name and two values that must be equal, and nothing where it does not
apply. It cites the page of the manual that promises it, and each exception has a sentence there.
"""

import math
import re
from bisect import bisect_right
from collections import Counter
from dataclasses import replace
from itertools import compress, pairwise

import numpy as np
import yaml
from sklearn import metrics

from tclearn.analysis.ending.run_ending import LedgerStatus, read_ending
from tclearn.analysis.leakage.matrix import observe
from tclearn.analysis.leakage.readers import Reader, find_readers
from tclearn.config.faults import Crash, Partition, Silence
from tclearn.formatting.terminal import plain
from tclearn.ledger.audit import audit_run
from tclearn.ledger.audit.causes import is_only_misconduct
from tclearn.loading.scenario import resolved_yaml
from tclearn.reports.chain.blocks import read_replica
from tclearn.reports.chain.branches import read_tree
from tclearn.reports.run.answers import describe_attack, describe_ledger
from tclearn.reports.run.poisoning import name_or_count
from tclearn.reports.run_charts import _current_scores
from tclearn.simulation.adversaries.fault_model import down_hospitals, mixes_time_and_rounds
from tclearn.simulation.coalition.accounts import BLOCKED, SPLIT, Cause
from tclearn.simulation.coalition.fl_only_limits import unsupported_reason
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.trial import build_trial
from tclearn.simulation.engine.adversary_plugin import find_adversary
from tclearn.simulation.engine.findings import Ending, Invariant
from tclearn.studies.execution.cell import _needs_ledger
from tclearn.studies.execution.replication import measure_trial
from tests.support.readers import list_denied_readers

from .cases import FEATURES

SIGN_US = 79
"""One Ed25519 signature in the default cost profile."""
COSTS = r"_us$|bytes$|^(messages|signatures|lost)$"
INVARIANTS = "|".join(f"^{invariant.value}$" for invariant in Invariant)
ABOUT_UPDATES = (
    "^(honest|poisoned|forged|longest|shortest)_(?!accepted)|_rate$|^lowest_score$|_poisoned$"
)
"""The measures that depend on which of the submitted updates were poisoned."""
UNTIMED_KINDS = {"poison", "bias", "collude", "hide", "ignore-consent"}
"""The faults whose effect does not depend on the arrival of messages."""
JUDGES = {
    "accuracy": lambda rows: metrics.accuracy_score(rows.y == "sick", rows.risk > 0.5),
    "balanced-accuracy": lambda rows: metrics.balanced_accuracy_score(
        rows.y == "sick", rows.risk > 0.5
    ),
    "auroc": lambda rows: metrics.roc_auc_score(rows.y == "sick", rows.log_odds),
}


def compare(one, other, *, only="", but="^$"):
    """All shared measures, so that a new one is compared unless somebody excepts it."""
    for name in one:
        if name in other and re.search(only, name) and not re.search(but, name):
            yield name, one[name], other[name]


def list_kinds(played):
    return {each.kind for each in (*played.faults, *played.scenario.notices)}


# Within one run


def rescore(played):
    """outputs.md: the scores on G and T are those of the exported model."""
    run, table = played.stored.run, played.case.table()
    model = run.model(allow_code=True)
    table["risk"] = np.asarray(model.predict(table[FEATURES]), dtype=float)[:, 1]
    fit, sick = model(model.tensor(table[FEATURES])).detach().double().numpy().T
    table["log_odds"] = sick - fit  # risks near 0 and 1 are rounded to ties
    test_rows = table.iloc[run.predictions.row - 1]
    yield "rows of T", [*test_rows.y], [*run.predictions.label]
    for stated in run.summary["performance"]["scores"]:
        rows = test_rows[test_rows.site == stated["site"]] if stated["site"] else test_rows
        if stated["metric"] in JUDGES and stated["score"] is not None and rows.y.nunique() > 1:
            yield f"{stated['metric']} on T", stated["score"] / 1e6, JUDGES[stated["metric"]](rows)
    has_whole_g = "withdraw" not in played.keys and "guide" not in played.keys.get("proof", {})
    if has_whole_g and played.keys["data"].keys().isdisjoint({"arrivals", "root_fraction"}):
        judge = JUDGES[played.keys.get("validation", {}).get("score", "accuracy")]
        score = judge(table[table.fold == "G"])
        yield "score on G", run.summary["global_score"]["final"] / 1e6, score


def recount(played):
    """outputs.md: the summary and the tables say what the ledger and the trace hold."""
    yield from _recount_rounds(played)
    yield from _recount_excuses(played)
    yield from _recount_hospitals(played)
    yield from _recount_faults(played)


def _recount_rounds(played):
    run, outcome = played.stored.run, played.outcome
    blocks = run.blocks[1:]
    for column in ("type", "proposer", "authors", "global_score"):
        yield column, *([*table[column].astype(str).fillna("")] for table in (run.rounds, blocks))
    yield "time", run.summary["simulated_us"], played.events[-1]["time_us"] if played.events else 0
    for row in outcome.rounds:
        is_rejected = row.type == "rejected"
        is_lost = is_rejected or (row.ends_round and row.type != "accepted")  # evidence ends a sum
        yield f"loss {row.height}", row.loss is not None, is_lost
        if not is_rejected or played.measures["agreement"] != "held":
            continue
        yield f"cause {row.height}", row.loss.cause is Cause.REJECTED, bool(row.proposer)
        reasons = {line["reason"] for line in played.lines("verdict") if line["slot"] == row.height}
        if row.loss.cause is Cause.SPLIT_VERDICTS:
            yield f"split {row.height}", len(reasons) > 1, True
        elif row.loss.cause is Cause.ABSENT_LEADER and not played.stored.run.summary.get("outages"):
            # A leader that has fallen behind still votes in this slot later, when it catches up.
            sent = [line for line in played.lines("send") if line["time_us"] <= row.decided_us]
            senders = {line["at"] for line in sent if line["slot"] == row.height}
            yield f"absent {row.height}", senders & {*row.loss.hospitals}, set()
        elif row.loss.cause is Cause.LATE_CANDIDATE:
            yield f"late {row.height}", "deadline" in reasons, True


def _recount_excuses(played):
    """faults.md: an outage excuses only an empty slot that it overlaps."""
    outcome = played.outcome
    counts = re.match(
        r"(\d+) of (\d+) rounds? lost(?: \((\d+))?", outcome.findings["learning"].reason
    )
    if counts is None:
        return  # no hospital is correct
    rounds = [row for row in outcome.rounds if row.ends_round]
    yield "rounds", int(counts[2]), len(rounds)
    yield "lost rounds", int(counts[1]), sum(row.type != "accepted" for row in rounds)
    outages = [
        each for each in played.faults if each.kind in ("crash", "partition", "firewall", "delay")
    ]
    times_us = pairwise([0, *(row.decided_us for row in outcome.rounds)])
    excusable_count = sum(
        any(each.period.meets(*span) and each.rounds.cover(row.round_count) for each in outages)
        for row, span in zip(outcome.rounds, times_us, strict=True)
        if row.ends_round and row.is_empty
    )
    # A comparing rule also lacks authors if too many have been excluded.
    if played.stored.run.blocks.type.isin(["accepted", "rejected", "end", "genesis"]).all():
        yield (
            "excused",
            int(counts[3] or 0) <= excusable_count or "split" in list_kinds(played),
            True,
        )


def _recount_hospitals(played):
    run, outcome = played.stored.run, played.outcome
    accepted = run.blocks[run.blocks.type == "accepted"]
    used = Counter(name for authors in accepted.authors for name in authors.split())
    # outputs.md: a twin has its own account, and an update is used if any branch accepts it.
    is_single = played.measures["agreement"] == "held" and not {"twin", "split"} & list_kinds(
        played
    )
    for name, account in outcome.accounts.hospitals.items():
        yield f"made by {name}", account.made, (run.updates.hospital == name).sum()
        yield f"height of {name}", account.height, len(played.lines("append", name))
        yield f"late {name}", account.late <= account.due, True
        if is_single and "combination" in played.keys:  # a rule may give an update no weight
            yield f"used of {name}", account.used <= used[name], True
        elif is_single:
            yield f"used of {name}", account.used, used[name]
        if played.measures["termination"] == "held":
            yield (
                f"stranded {name}",
                account.stranded,
                name in outcome.findings["termination"].reason,
            )
    for row in outcome.rounds:
        yield f"late authors {row.height}", is_single and bool({*row.late} & {*row.authors}), False
    if is_single and played.measures["containment"] != "undecided":
        is_poisoned = run.updates[run.updates.fate == "accepted"].poisoned.any()
        yield "containment", played.measures["containment"] == "violated", is_poisoned
    is_timely = played.keys["network"].keys() == {"latency"} and not played.faults
    if is_timely and played.keys.keys().isdisjoint({"protocol", "notices", "privacy"}):
        yield "late hospitals", [row.late for row in outcome.rounds if row.late], []


def _recount_faults(played):
    outcome = played.outcome
    round_of = {row.height: row.round_count + (not row.ends_round) for row in outcome.rounds}
    crashed = {line["at"] for line in played.lines("crash")}
    acting = [
        f
        for f, account in zip(played.faults, outcome.accounts.faults, strict=True)
        if account.acted
    ]
    for fault in played.faults:
        if isinstance(fault, Crash) and sum(isinstance(each, Crash) for each in played.faults) == 1:
            yield "crash", fault in acting, fault.hospital in crashed
        elif isinstance(fault, Silence):
            slots = [update.slot for update in outcome.updates if update.instance == fault.hospital]
            withheld = [slot for slot in slots if slot in round_of and fault.active(round_of[slot])]
            yield "withheld updates", withheld, []
        elif fault.kind == "poison" and len(played.faults) == 1:
            fates = {update.fate for update in outcome.updates if update.origin.poisoned}
            if fates - {"left-out"}:  # such an update may have been late, or its round lost
                yield "poison", fault in acting, True
        elif fault.kind == "bias" and len(played.faults) == 1:
            lines = played.lines("verdict", fault.hospital)
            slots = [line["slot"] for line in lines if line["reason"] != "deadline"]
            if all(slot in round_of for slot in slots):
                yield "bias", fault in acting, any(fault.active(round_of[slot]) for slot in slots)
    listed = " ".join(outcome.outages)
    yield "listed crashes", "crashed" in listed, bool(crashed)
    if any(isinstance(fault, Partition) for fault in acting):
        yield "listed partitions", "partition" in listed, True


def sums(played):
    """measures.md: costs are totals of all hospitals, and the stages are their parts."""
    run, measures = played.stored.run, played.measures
    parts = sum(value for name, value in measures.items() if name.endswith("_bytes"))
    yield "bytes", measures["bytes"], parts
    columns = ["busy_us", "message_count", "size_bytes"]
    costs = run.costs.set_index("hospital")[columns]
    stages = run.stages.groupby("hospital")[columns].sum().reindex(costs.index, fill_value=0)
    sent = run.messages.groupby("sender")[columns[1:]].sum().reindex(costs.index, fill_value=0)
    yield "stages", stages.to_numpy().tolist(), costs.to_numpy().tolist()
    yield "messages", sent.to_numpy().tolist(), costs[columns[1:]].to_numpy().tolist()
    update_count = run.stages[run.stages.stage == "update"].message_count.sum()
    least_bytes = update_count * 4 * run.summary["dimensions"]["parameter_count"]
    yield "update bytes", measures["update_bytes"] >= least_bytes, True
    yield from _sum_work(played)

    losses = run.summary["accounts"]["losses"]
    yield "losses", measures["rejected"], sum(loss["rounds"] for loss in losses)
    line, ends = _current_scores(run), [0, *run.rounds.dropna(subset="round_number").height]
    on_page = [round(line.y[bisect_right(line.x, height) - 1] * 1e6) for height in ends]
    yield "final score", run.summary["global_score"]["final"], round(line.y[-1] * 1e6)
    yield "curve", measures["scores_by_round"], on_page
    if "end" in [*run.rounds.type]:
        yield "rounds", measures["accepted"] + measures["rejected"], played.scenario.rounds


def _sum_work(played):
    """outputs.md: work counts when it is done, and every signature takes time."""
    measures, costs = played.measures, played.stored.run.costs.set_index("hospital")
    yield "signing", measures["sign_us"], measures["signatures"] * SIGN_US
    if not played.faults:
        unpaid_count = played.stored.signed_count - measures["signatures"]
        # A notice may take the slot of an update whose signing has begun.
        yield "signatures", max(unpaid_count, 0) if played.has_requests else unpaid_count, 0
    for name in costs.index:
        crashes, recoveries = played.lines("crash", name), played.lines("recover", name)
        if crashes and not recoveries:
            yield f"uptime of {name}", costs.busy_us[name] <= crashes[0]["time_us"], True


def heals(played):
    """faults.md: a hospital whose outage ends is correct, and must reach the end."""
    faults = [fault for fault in played.keys["faults"] if fault["kind"] != "poison"]
    ends = (
        fault.get("recover", fault.get("heal", fault.get("until_round", "never")))
        for fault in faults
    )
    if "never" in ends or any(fault.lies for fault in played.faults):
        return
    # A fault in rounds that leaves no quorum never ends, and a hospital without a key is absent.
    in_rounds = [fault for fault in faults if "from_round" in fault and fault["kind"] != "delay"]
    kinds = list_kinds(played)
    is_tight = "replace" in kinds or (kinds & {"join", "leave"} and len(played.case.hospitals) == 4)
    protocol = played.scenario.protocol
    is_tight = is_tight or "quorum" in played.keys.get("protocol", {})
    # consensus.md: under heterogeneous quorum sets, only SCP lets every hospital catch up.
    is_tight = is_tight or (
        protocol.quorum_sets and (protocol.name != "scp" or played.has_requests)
    )
    is_halved = any(min(map(len, fault.get("groups", [[0]]))) > 1 for fault in in_rounds)
    if len(in_rounds) > (0 if is_tight else 1) or is_halved:
        return
    if protocol.name == "majority" and played.faults:
        return  # decisions.md: it has no second vote, so a split vote is never resolved
    yield "termination", played.measures["termination"], "held"
    yield "requests", played.measures.get("requests", "held"), "held"
    # Nobody waits for an applicant that was down until the ledger ended.
    outcome = played.outcome
    was_admitted = any(row.type == "membership" and "join" in row.about for row in outcome.rounds)
    members = played.scenario.hospitals if was_admitted else played.scenario.founders
    unfinished = [row.instance for row in outcome.instances if not row.ended]
    yield "unfinished", [name for name in unfinished if name in members], []
    yield (
        "stranded",
        [name for name, each in outcome.accounts.hospitals.items() if each.stranded],
        [],
    )


def story(played):
    """outputs.md: the terminal, the page and the audit agree on the ending and the convicted."""
    run, outcome = played.stored.run, played.outcome
    audit = audit_run(run.path)
    ending, audited = read_ending(run), read_ending(run, audit)
    yield "ending", ending, audited

    lines = [*describe_ledger(run, ending), *describe_attack(run, ending)]
    terminal = " ".join(plain(lines).split())
    tree = read_tree(run.path, read_replica(run.reference), audit)
    convicted = audit.convicted
    names = name_or_count(convicted, "hospital") if convicted else ""
    yield "convicted in the terminal", f"convicts {names}" in terminal, bool(convicted)
    is_forked = terminal.startswith("forked") or "second certified branch" in terminal
    yield "fork", is_forked, bool(tree.forked and tree.split_heights)
    if is_forked or ending.ledger is LedgerStatus.UNKNOWN:
        return

    yield "halt", "ledger halted" in terminal, audited.ledger is LedgerStatus.HALTED
    yield "untouched", audit.judgement.value == "INVALID" and not is_only_misconduct(audit), False
    accounts = outcome.accounts.hospitals
    ended = {row.instance for row in outcome.instances if row.ended}
    is_complete = any(not accounts[name].byzantine for name in ended)
    yield "complete", ending.ledger is LedgerStatus.COMPLETE, is_complete
    yield "left behind", ended & {*ending.left_behind}, set()
    yield (
        "poison",
        bool(ending.poison.accepted_blocks),
        played.measures["containment"] == "violated",
    )
    first_poisoned = min(ending.poison.accepted_blocks, default=None)
    yield "poisoned slot", run.facts.verdicts["containment"].slot, first_poisoned


def sees(played):
    """privacy.md: no observer decrypts an update that the stated readers rule out."""
    run = played.stored.run
    readers = find_readers(run.scenario, run.facts, run.reference)
    is_public = readers.weakest is Reader.NETWORK
    if is_public and played.case.seed % 10:
        return  # that rules nobody out, so a few such runs suffice
    matrix, _ = observe(run.path, lambda *_: None)
    yield "denied readers", list_denied_readers(matrix, readers), []
    if matrix.models:
        yield "eavesdropper", bool(matrix.rows[0].updates), is_public


# Between two runs


def idle(played):
    """faults.md: a fault that has not acted changes nothing."""
    keys, measures = played.keys, played.measures
    about_faults = "acted|idle|byzantine|trigger"
    if played.scenario.proof is not None:
        about_faults += "|bytes$"  # the size of a proof depends on the hash of the scenario
    for index, fault in enumerate(played.faults):
        if measures["acted"][index]:
            continue
        # As in the accounts, a fault of several hospitals has one entry for each.
        others = yaml.safe_load(resolved_yaml(played.scenario))["faults"]
        del others[index]
        _, without = played.play(keys | {"faults": others}, unhelpful=_list_unhelpful(fault))
        outage_count = without["outages"] + _count_added_outages(played, index, without["acted"])
        # Hospitals retransmit if they may be lied to, or if messages may be lost.
        is_dearer = fault.lies or fault.loses_messages
        is_dearer |= isinstance(fault, Crash) and _retransmits(played, measures, without)
        but = f"{about_faults}|{COSTS}" if is_dearer else about_faults
        if fault.kind == "poison" and measures["poisoned_count"]:
            # An update that was sent, and then lost or late, is still counted, and so is its round.
            but += f"|{ABOUT_UPDATES}|^lost_models$"
            more_honest = without["honest_models"] - measures["honest_models"]
            more_lost = without["lost_models"] - measures["lost_models"]
            yield "only its rounds are lost in addition", 0 <= more_lost <= more_honest, True
        if fault.kind == "poison" and not fault.stolen_key and "recall" in keys:
            but += "|_us$"  # a poisoner examines no model in its window, which saves time
            yield "no more validation", measures["validate_us"] <= without["validate_us"], True
        if others and (fault.lies or fault.stops):
            but += f"|{INVARIANTS}|stranded"  # they promise nothing to a hospital that is faulty
        if others and fault.lies and (behind := _list_left_behind(played, without)):
            # The run does not wait for a Byzantine hospital to catch up, or for one that needs it.
            # While it catches up, a hospital may still send an update that is counted.
            but += rf"|\.({'|'.join(behind)})\.(height|made|updates_(sent|left_out))$"
            made_counts = [f"account.{name}.made" for name in behind]
            if any(measures[count] < without[count] for count in made_counts):
                but += f"|{ABOUT_UPDATES}|^lost_models$"
        yield from compare(measures, without | {"outages": outage_count}, but=but)
    if played.case.seed % 4 == 0 and not played.faults and measures["termination"] == "held":
        late = {"kind": "crash", "hospital": 2, "at": f"{measures['simulated_us'] + 200_000} us"}
        crashing = played.measure(keys | {"faults": [late]})
        costs = f"|{COSTS}" if _retransmits(played, crashing, measures) else ""
        yield from compare(measures, crashing, but=about_faults + costs)


def _retransmits(played, crashing, without):
    """Whether hospitals sent more because a crash could lose the messages in its queues."""
    network = played.scenario.network
    return (network.has_uplinks or network.tcp) and crashing["messages"] > without["messages"]


def _is_awaited(account):
    """Whether the run waits for the hospital of this account, unless a fault stops it for good."""
    return not (account.byzantine or account.stranded)


def _list_left_behind(played, without):
    """The hospitals that are not awaited, and that get further in the run without the fault."""
    return [
        name
        for name, account in played.outcome.accounts.hospitals.items()
        if not _is_awaited(account) and account.height < without.get(f"account.{name}.height", 0)
    ]


def _list_unhelpful(fault):
    """The hospitals that ignore requests about overdue slots, even while this fault is idle."""
    return fault.subjects if fault.byzantine and not find_adversary([fault]) else ()


def _count_added_outages(played, index, acted_without):
    """How many more outages a run lists with the idle fault of this index than without it."""
    others = list(played.faults)
    fault = others.pop(index)
    count = 0
    if fault.kind in ("partition", "firewall") and _has_begun(played, fault):
        count += 1  # it is listed, although it stopped no message
    if fault.kind == "delay" and _has_begun(played, fault):
        # It is listed too, but equal delays share one entry.
        count += any(f"of {fault.hospital} were" in outage for outage in played.outcome.outages)
    if fault.kind == "split" and {*played.scenario.hospitals} - down_hospitals(others):
        count += 1  # its partition is listed, unless no hospital is up to take a side
    if fault.lies:  # the run does not wait for a liar, so a crash near its end may come too late
        crashes = [other for other in compress(others, acted_without) if isinstance(other, Crash)]
        count -= sum(not _has_begun(played, crash) for crash in crashes)
    return count


def _has_begun(played, outage):
    """Whether the run reached the round or the time at which an outage begins."""
    if outage.kind in ("partition", "firewall", "delay") and outage.from_round:
        return outage.from_round <= 1 + sum(row.ends_round for row in played.outcome.rounds)
    return outage.period.start_us <= _find_done_us(played)


def _find_done_us(played):
    """When the last awaited hospital appended the end, by the trace; else when the run stopped."""
    down = {fault.hospital for fault in played.faults if fault.stops}
    accounts = played.outcome.accounts.hospitals.items()
    awaited = {name for name, account in accounts if _is_awaited(account)}
    awaited -= down
    ends = {line["at"]: line["time_us"] for line in played.lines("append") if line["type"] == "end"}
    if awaited and awaited <= ends.keys():
        return max(ends[name] for name in awaited)
    return played.outcome.time_us


def _count_stall(outcome, measures):
    """The measures, with a stall counted as a halt; a run out of time stays undecided."""
    is_halt = outcome.ending is Ending.STALLED and measures["termination"] == "undecided"
    return measures | {"termination": "violated"} if is_halt else measures


def protocol(played):
    """faults.md: the rules of faults hold at every fidelity."""
    if played.has_requests or (played.case.seed % 2 == 0 and not played.faults):
        return
    if played.scenario.protocol.voters:  # the `protocol` fidelity refuses them
        return
    lies_in_messages = any(each.lies and each.kind not in UNTIMED_KINDS for each in played.faults)
    # Beside another fault, timing decides whether liars halt the ledger, or fork it if they can.
    is_timed = lies_in_messages and len(played.faults) > 1
    if is_timed and _may_fork(played):
        return
    outcome, trial = played.outcome, build_trial(played.scenario)
    if _needs_ledger(played.scenario):  # as in a study of halts
        trial = replace(trial, ledger="rounds")
    agreed = run_trial(trial)
    row = measure_trial(trial, agreed)
    yield "agreement", row["agreement"], played.measures["agreement"]
    # A trial has no end block for liars to reject, and may be over before a timed outage begins.
    accounts = zip(played.faults, agreed.accounts, outcome.accounts.faults, strict=False)
    is_missed = any(fault.period.start_us and one != other for fault, one, other in accounts)
    is_timed = is_timed or mixes_time_and_rounds(played.faults)
    if outcome.reason not in (BLOCKED, SPLIT) and not is_missed and not is_timed:
        yield "termination", row["termination"] == "held", played.measures["termination"] == "held"


def _may_fork(played):
    """quorums.md: under the default rule, one liar cannot fork the ledger."""
    liars = {getattr(fault, "hospital", None) for fault in played.faults if fault.lies}
    has_own_rule = played.keys.get("protocol", {}).keys() & {"name", "rule", "quorum"}
    return bool(has_own_rule) or len(liars) > 1 or None in liars


def learning(played):
    """studies.md: the fidelity `learning` has the measures of `full`."""
    if unsupported_reason(played.scenario) is not None:
        return
    full = dict(played.measures)
    learnt = played.measure(played.keys, "learning")
    if not learnt.get("untimely_setting"):
        # study-files.md: time decides who signs an update in the slot of a quarantine.
        for update in played.outcome.updates:
            if update.is_postponed:
                full[f"account.{update.instance}.made"] -= 1

    # A run whose end is rejected for ever stops as soon as one hospital has the last block.
    but = "height$" if played.outcome.reason == BLOCKED else "^$"
    yield from compare(full, learnt, but=but)


RELATIONS = {
    each.__name__: each
    for each in (rescore, recount, sums, heals, story, sees, idle, protocol, learning)
}


def find_differences(relation, played):
    """The values that differ, by name; None if the relation does not apply."""
    triples = [*RELATIONS[relation](played)]
    if not triples:
        return None
    return {name: (one, other) for name, one, other in triples if not _is_equal(one, other)}


def _is_equal(one, other):
    if isinstance(one, float) and isinstance(other, float) and not math.isnan(one):
        return math.isclose(one, other, abs_tol=2e-6)  # scores are stored in millionths
    return one == other or repr(one) == repr(other)
