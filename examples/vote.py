"""The smallest protocol: each hospital votes once, and a value with enough votes is decided."""

from tclearn.protocols import Begin, Externalize, Justified, Message, Recall, Receive, say


class Protocol:
    """One hospital's side of it."""

    terminates = False  # split votes are never decided

    def __init__(self, me):
        self.me = me

    def step(self, event):
        """Take an input in, and return what is to be done."""
        match event:
            case Begin(slot=slot):
                self.slot, self.votes, self.decided = slot, {}, False
            case Justified(value=value) if self.me.name not in self.votes:
                vote = Message(self.slot, "commit", 0, value)
                return say(vote) + self.count(self.me.name, vote)
            case Receive(sender=sender, statement=Message(phase="commit", round=0) as vote):
                return self.count(sender, vote)
            case Recall(statements=mine):  # what was signed before a crash
                for vote in mine:
                    self.votes[self.me.name] = vote.value
        return ()

    def count(self, voter, vote):
        """Count a vote: of each hospital the first one."""
        self.votes.setdefault(voter, vote.value)
        alike = [each for each, value in self.votes.items() if value == vote.value]
        if self.decided or not self.me.convinced(alike):
            return ()
        self.decided = True
        return (Externalize(self.slot, vote.value),)
