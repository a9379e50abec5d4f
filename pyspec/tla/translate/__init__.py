"""The translator from TLA+ modules and a TLC configuration to specification text."""
