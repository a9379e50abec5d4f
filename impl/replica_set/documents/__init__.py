"""Collections of documents as a state machine, spoken to as to MongoDB."""
