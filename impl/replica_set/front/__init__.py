"""The client protocol of MongoDB."""
