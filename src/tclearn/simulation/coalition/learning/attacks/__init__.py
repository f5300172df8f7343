"""What only faulty hospitals do: poison updates, collude, and hide the updates of others.

`joint_attack.py` shows colluders the round. They try their updates on the real aggregation in
`colluders.py`, and on the real vote in `vote_preview.py`.
"""
