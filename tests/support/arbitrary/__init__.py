"""One hospital sends arbitrary messages under its own keys, and the others must not be harmed.

The *liar* is that hospital, and a *world* is a small coalition with fixed settings.

liar       takes the place of what one hospital sends, and signs whatever it alters
variants   derives changes of a message from its types
harm       the properties by which a run is judged
trials     records each world unaltered, and then plays the variants of its messages
shortcuts  computes each proof once
"""
