"""A deadline for termination, counted in timeouts after the network has healed.

Under partial synchrony each faulty leader costs one timeout, and timeouts grow. A fixed time limit
is therefore too short for large coalitions, and needlessly long for small ones.
"""

from collections.abc import Iterator
from itertools import count, islice

from tclearn.config.faults import Silence
from tclearn.simulation.adversaries.fault_model import faulty_hospitals
from tclearn.simulation.consensus_only.trial import Trial


def deadline_us(trial: Trial, spare: int) -> int:
    """Return the time by which all slots must be decided.

    Each slot may take one timeout per faulty hospital, and `spare` more.
    """
    healed_us = _healed_us(trial)
    timeouts = _timeouts_us(trial)
    start_us = 0
    while start_us < healed_us:  # timeouts have grown meanwhile, and the running one is lost
        start_us += next(timeouts)
    silent = {fault.hospital for fault in trial.faults if isinstance(fault, Silence)}
    allowed = len(faulty_hospitals(trial.faults) | silent) + spare
    slot_us = trial.waits.proposal_us + trial.waits.verdict_us + sum(islice(timeouts, allowed))
    return start_us + trial.slots * slot_us


def _healed_us(trial: Trial) -> int:
    """The latest of the stabilisation time, the ends of partitions, and recoveries."""
    ends = trial.network.gst_us, *(fault.period.end_us for fault in trial.faults)
    return max(end or 0 for end in ends)


def _timeouts_us(trial: Trial) -> Iterator[int]:
    """Yield the successive timeouts: linear for SCP, and doubling as in PBFT for all others."""
    waits = trial.waits
    if trial.protocol == "scp":
        return count(waits.ballot_us, waits.ballot_us)
    cap_us = max(waits.view_cap_us, waits.view_us)
    return (min(waits.view_us << view, cap_us) for view in count())
