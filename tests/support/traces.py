"""Made-up traces of messages."""

from typing import Any

HOSPITALS = ("a", "b", "c")


def sent(time_us: int, at: str, kind: str = "vote", slot: int = 1) -> dict[str, Any]:
    words = {"kind": kind, "by": at, "slot": slot, "bytes": 100}
    return {"time_us": time_us, "event": "send", "at": at} | words


def arrived(
    time_us: int, at: str, sender: str, kind: str = "vote", slot: int = 1
) -> dict[str, Any]:
    words = {"from": sender, "kind": kind, "by": sender, "slot": slot}
    return {"time_us": time_us, "event": "deliver", "at": at} | words


def many(slots: int) -> list[dict[str, Any]]:
    return [
        event
        for slot in range(1, slots + 1)
        for event in (
            sent(100 * slot, "a", slot=slot),
            arrived(100 * slot + 9, "b", "a", slot=slot),
        )
    ]
