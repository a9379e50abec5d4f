"""MongoDB replica sets: compares the members' oplogs, and reads their logs and rollback files."""
