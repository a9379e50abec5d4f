"""Client connections: the Redis protocol, and what a node answers by itself."""
