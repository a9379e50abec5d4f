"""Makes a pass on ticks true of continuous time, or withdraws it. docs/timers.md says for which runs a pass stands.

`gaps.py` finds the reasons why ticks may miss such a run. If there are any, `confirm.py` decides the claims again in a
*cover* (`covers.py`): a specification that has every such run, and maybe more. A proof may also rest on `scaling.py`.
"""
