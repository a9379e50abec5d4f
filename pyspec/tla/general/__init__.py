"""Checks a TLA+ model without types: the way out when the typed translation cannot express or hold it.

Each definition becomes a Python function on general values, and a search in Python runs them.
"""
