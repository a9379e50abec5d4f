"""Validates traces in the Informal Trace Format (ITF), which need no mapping: they have the variables themselves.

`reading.py` reads a file, `values.py` makes its values comparable with the model's, and `following.py` keeps the
model's states that agree with the trace so far.
"""
