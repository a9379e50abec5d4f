"""Services that several protocols use: Redis commands, total order, sessions, gossip and causal broadcast."""
