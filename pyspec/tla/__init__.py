"""Translation between TLA+ and the specification language."""
