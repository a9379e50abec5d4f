"""Compares the validation of TLA+ modules with SANY."""
