"""Real processes: one node each, their links, and clusters of them on this machine."""
