"""Measures what each observer can read, by decrypting a run's traffic with its keys.

An *observer* is an eavesdropper, an auditor, or a group of hospitals. Start with `matrix`, which
replays the run under a wiretap. `transcript` sorts the messages that an observer can read,
`knowledge` recovers updates from them, and `patients` tries gradient inversion on those. `readers`
states who can read an update without a replay.
"""
