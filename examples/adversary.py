"""Two stateful adversaries: one equivocates, the other silences each leader."""

from dataclasses import replace

from tclearn.adversaries import Corrupt, Heard, Release, Send, Speaks, Start


class Adversary:
    """Corrupts the first leaders, which send each half of the others a different value."""

    def __init__(self, coalition):
        self.held = coalition.hospitals[: coalition.budget]
        others = coalition.hospitals[coalition.budget :]
        self.near, self.far = (*self.held, *others[::2]), others[1::2]

    def step(self, event):
        """Handle an event, and return moves."""
        match event:
            case Start():
                return [Corrupt(each) for each in self.held]
            case Speaks(hospital=hospital, statement=said, values=(first, second, *_)):
                other = {first: second, second: first}.get(getattr(said, "value", None))
                if other is None or not self.far:
                    return [Send(hospital, said)]
                second_face = replace(said, value=other)
                return [Send(hospital, said, self.near), Send(hospital, second_face, self.far)]
        return []


class Hunter:
    """Corrupts one hospital at a time, the next leader, and silences it."""

    def __init__(self, coalition):
        self.hospitals = coalition.hospitals
        self.turn = 0

    def step(self, event):
        """Handle an event, and return moves."""
        match event:
            case Start():
                return [Corrupt(self.hospitals[0])]
            case Heard(statement=said) if getattr(said, "round", -1) >= self.turn:
                before = self.leader()
                self.turn = said.round + 1
                return [Release(before), Corrupt(self.leader())]
        return []

    def leader(self):
        """The leader of the awaited round."""
        return self.hospitals[self.turn % len(self.hospitals)]
