"""MongoDB: the store and the front end of `impl.replica_set`, with elections and rollback as single events."""
