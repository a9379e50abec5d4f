"""Runs any protocol core: events and effects, the simulator, storage, real processes and the Redis front end."""
