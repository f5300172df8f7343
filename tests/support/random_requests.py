"""Random scenarios with requests, and an oracle that reads only their plan and their ledger."""

from collections import Counter
from random import Random

from tclearn.ledger import chain
from tclearn.ledger.format.block import RecordType, core_hash
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.notice import (
    MembershipNotice,
    OpinionNotice,
    QualityNotice,
    RollBackNotice,
)
from tests.support.networks import IDEAL

BENIGN = ("none", "none", "silence", "crash", "restart")
BYZANTINE = ("delay", "equivocate", "twin", "mutate", "reject", "deaf", "deaf")
TOLERATED = {
    "scp": BENIGN + BYZANTINE,
    "pbft": BENIGN + BYZANTINE,
    "majority": BENIGN,
    "authority": BENIGN + BYZANTINE,  # of any hospital but the authority
}
NEAR = ("london", "frankfurt")
FAR = ("virginia", "sao-paulo", "singapore", "sydney")
CHANGES = ("join", "leave", "trust")
MEMBERS_MIN = 4
"""Every membership of a plan tolerates the one faulty hospital."""


def draw_scenario(seed):
    """A scenario whose requests are all valid, and the name of its faulty hospital, if any."""
    rng = Random(seed)
    protocol = rng.choice(("scp", "pbft", "majority", "authority"))
    features = ["plain", "pipeline", "review", "review", "unlearn", rng.choice(list(POISONED))]
    features += [rng.choice(list(POISONED))]
    features += ["masks"] * (protocol != "authority") + ["trust"] * 3 * (protocol == "scp")
    feature = rng.choice(features)
    fault = "poison" if feature in POISONED else rng.choice(TOLERATED[protocol])
    founders = [f"hospital-{number + 1}" for number in range(rng.choice((4, 4, 5)))]
    faulty, steady = rng.sample(founders, 2)
    rounds = 2 if feature == "masks" else rng.randint(3, 4)

    kinds = ["join", "join", "rotate", "opinion"]
    kinds += ["withdraw"] * 2 * (feature != "unlearn") + ["trust"] * 3 * (feature == "trust")
    kinds += ["replace"] * 3 * (fault == "none")  # a hospital without its key is the one fault
    authors = [each for each in founders if each not in (faulty, steady)]
    notices = list(draw_requests(rng, kinds, founders, authors, rounds))
    hospitals = founders + [each["hospital"] for each in notices if each["kind"] == "join"]
    tree = {
        "scenario": f"requests-{seed}",
        "description": f"{protocol}, {feature}, {fault}",
        "seed": seed,
        "hospitals": hospitals,
        "rounds": rounds,
        "signature": "Ed25519",
        "time_limit": "5 min",
        "ledger": {"witnesses": 1},
        "data": {"test_fraction": "0 %"},
        "model": {"kind": "logistic"},
        "training": {"steps": 2, "scheme": rng.choice(("sequential", "fedavg"))},
        "validation": {"checks": []},
        "protocol": {"name": protocol},
        "network": IDEAL | draw_network(rng, hospitals, notices),
        "notices": notices,
        "faults": draw_faults(rng, fault, faulty, hospitals, notices),
        "expect": {"containment": "any", "learning": "any"},
    }
    if protocol == "authority":
        tree["protocol"]["authority"] = steady
    add_feature(rng, tree, feature, founders, faulty, steady)
    return tree, None if fault == "none" else faulty


POISONED = ("recall", "leaked-key", "roll-back", "return")
"""The features whose requests need a poisoner, which is then the one faulty hospital."""


def add_feature(rng, tree, feature, founders, faulty, steady):
    last = tree["rounds"]
    ruin = {"kind": "poison", "hospital": faulty, "attack": "sign-flip", "factor": 100}
    if feature in (*POISONED, "masks", "unlearn"):
        tree["training"] = {"steps": 8, "scheme": "fedavg", "learning_rate": 0.05}
    match feature:
        case "pipeline":
            tree["training"]["pipeline"] = True
        case "review":
            tree["review"] = {"every": 4}
        case "masks":
            tree |= {"proof": {"norm_bound": 1.0}, "protection": {"aggregation": "masking"}}
        case "trust":
            tree["protocol"] |= {"rule": "quorum-sets", "quorum_sets": {"default": trust(founders)}}
        case "unlearn":
            tree["withdraw"] = [{"hospital": steady, "from_round": last, "patients": "10 %"}]
            tree["notices"].append({"kind": "unlearn", "hospital": steady, "from_round": last})
        case "recall":
            tree["recall"] = {"watch": ["harm"], "every": rng.choice((1, 9))}
            tree["faults"] = [ruin | {"from_round": last}]
        case "leaked-key":
            tree["recall"] = {"watch": ["key"]}
            tree["faults"] = [ruin | {"from_round": rng.randint(2, last), "stolen_key": True}]
        case "roll-back":
            tree["faults"] = [ruin | {"from_round": last}]
            tree["notices"].append({"kind": "roll-back", "hospital": steady, "from_round": last})
        case "return":
            # By default, admission sometimes refuses an honest update, and one refusal suffices.
            tree["admission"] = {"times_median": 20, "loss": 1, "class_loss": 5}
            tree["protocol"]["quarantine_after"] = 1
            tree["faults"] = [ruin | {"until_round": 1}]
            tree["notices"].append({"kind": "return", "hospital": faulty, "from_round": last})


def trust(members, *, without=""):
    """More than two thirds of the members; a member that omits itself needs one less."""
    threshold = 2 * len(members) // 3 + (not without)
    return {"threshold": threshold, "validators": [each for each in members if each != without]}


def draw_requests(rng, kinds, founders, authors, rounds):
    """Two or three requests of different hospitals, which are valid in the order of the list."""
    members, authors = list(founders), rng.sample(authors, len(authors))
    for number, first in enumerate(sorted(rng.choices(range(1, rounds + 1), k=rng.randint(2, 3)))):
        leaves = ["leave"] * 5 * (len(members) > MEMBERS_MIN)
        kind = rng.choice(kinds + leaves) if authors else "join"
        if kind == "replace":
            kinds = [each for each in kinds if each != "replace"]
        author = f"hospital-{len(founders) + number + 1}" if kind == "join" else authors.pop()
        notice = {"kind": kind, "hospital": author, "from_round": first}
        if kind in ("join", "leave"):
            members = sorted({*members} ^ {author})
        if kind == "trust":
            notice["quorum_sets"] = {author: trust(members, without=author)}
        elif kind in CHANGES and "trust" in kinds:
            notice["quorum_sets"] = {"default": trust(members)}
        yield notice


def draw_network(rng, hospitals, notices):
    kind = rng.choice(("default", "fast", "distant", "distant", "world"))
    if kind == "default":
        return {}
    if kind == "fast":
        high = f"{rng.randint(2, 10)} ms"
        return {"latency": {"distribution": "uniform", "low": "1 ms", "high": high}}
    places = {each: rng.choice(NEAR if kind == "distant" else NEAR + FAR) for each in hospitals}
    for each in (rng.choice(notices)["hospital"], rng.choice(hospitals)):
        places[each] = rng.choice(FAR)
    return {"regions": {"preset": "world", "places": places}}


def draw_faults(rng, kind, faulty, hospitals, notices):
    """The faults of one kind. A firewall imitates a leader that ignores what it receives."""
    at_ms = rng.randint(0, 1500)
    own = {"hospital": faulty}
    crash = {"kind": "crash", "at": f"{at_ms} ms", **own}
    other = rng.choice([each for each in hospitals if each != faulty])
    ignored = sorted({notices[-1]["hospital"], other})
    return {
        "none": [],
        "poison": [],
        "silence": [{"kind": "silence", "from_round": rng.randint(1, 2), **own}],
        "crash": [crash],
        "restart": [{**crash, "recover": f"{at_ms + rng.randint(100, 8000)} ms"}],
        "delay": [{"kind": "delay", "extra": f"{rng.randint(100, 4000)} ms", **own}],
        "equivocate": [{"kind": "equivocate", **own}],
        "twin": [{"kind": "twin", **own}],
        "mutate": [{"kind": "mutate", **own}],
        "reject": [{"kind": "bias", "verdict": "reject", **own}],
        "deaf": [{"kind": "firewall", "senders": ignored, "receivers": [faulty]}],
    }[kind]


# The oracle


def find_failures(tree, faulty, blocks):
    """Yield what is wrong with the ledger of a drawn scenario."""
    genesis, *later = blocks
    state = chain.start(genesis, core_hash(genesis.core))
    decided, models = [], {}
    for block in later:
        yield from check_block(tree, block.core, state, decided)
        state = chain.extend(state, block, core_hash(block.core))
        yield from (f"excluded: {each}" for each in state.excluded - {faulty})
        if topic := read_topic(block.core.body):
            decided.append(topic)
        elif block.core.type is RecordType.ACCEPTED:
            models[state.height] = state.round_count, {e.author for e in block.core.body.updates}
    if not state.ended:
        yield f"halted: at height {state.height} with {len(state.members.nodes)} members"
        return
    planned = [(each["kind"], each["hospital"]) for each in tree["notices"]]
    counts = Counter(decided)
    yield from (f"twice: {each}" for each in planned if counts[each] > 1)
    # The other kinds are asked for only with a cause, which the end must not leave behind.
    certain = [each for each in planned if each[0] not in ("return", "roll-back", "unlearn")]
    yield from (f"lost: {each}" for each in certain if not counts[each])
    if ("return", faulty) in planned and faulty in state.quarantined:
        yield from [] if counts["return", faulty] else ["lost: return"]
    yield from check_models(tree, [models[each.height] for each in state.models if each.height])
    changes = [each for each in decided if each[0] in CHANGES]
    if changes != [each for each in planned if each in changes]:
        yield f"reordered: {changes}"


def read_topic(body):
    match body:
        case MembershipNotice() if body.action != "quarantine":
            return body.action.value, body.node
        case OpinionNotice():
            return "opinion", body.expert
        case RollBackNotice():
            return "recall" if body.recall else "roll-back", body.author
    return None


def check_block(tree, core, before, decided):
    body = core.body
    topic = read_topic(body)
    # Voters may find no harm where the author of a rollback did.
    if topic and core.type is RecordType.REJECTED and not isinstance(body, RollBackNotice):
        yield f"refused: {topic}"
    if isinstance(body, QualityNotice) and len(body.reviews) < 2:  # of three
        yield f"decided by missing scores: review of {body.owner}"
    if isinstance(body, ModelCandidate):
        due = [each for each in tree["notices"] if each["from_round"] <= before.round_count + 1]
        waiting = {(each["kind"], each["hospital"]) for each in due} - set(decided)
        authors = (each.author for each in body.entries)
        yield from (f"without consent: {each}" for each in authors if ("withdraw", each) in waiting)


def check_models(tree, in_use):
    """No model in use, given by its round and its authors, is one that had to be taken back."""
    for number, authors in in_use:
        for each in tree.get("withdraw", ()):
            if each["hospital"] in authors and number < each["from_round"]:
                yield f"lost: unlearning of round {number}"
        for each in tree["faults"] if "recall" in tree else ():
            if each["hospital"] in authors and number == each["from_round"]:
                yield f"lost: recall of round {number}"
