"""The engine of full and consensus-only runs: consensus nodes, simulated time and a network.

Start with `host`, which joins a node to a `payload`. `driver` carries out the node's outputs,
`network/` delivers its messages, and `clock` orders all events.

A *node* is a consensus state machine without I/O. A *host* runs one node for one *instance*, which
is a hospital or its Byzantine twin. The *payload* is the application whose values the nodes agree
on: models and a ledger in a full run, or opaque digests in a *trial* (a consensus-only run). A
*slot* is one decision, and a *statement* is a signed consensus message. A `Plugin` is a class or
function from a user's file; `plugin.made` is that object, and `plugin.calling` runs its code with a
time limit and error reporting.
"""
