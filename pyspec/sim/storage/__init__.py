"""Files and SQLite on a node's disk."""
