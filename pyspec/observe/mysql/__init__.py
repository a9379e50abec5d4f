"""MySQL: a source and its replicas, from their binary logs."""
