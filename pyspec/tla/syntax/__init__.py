"""Parses TLA+ files and finds their modules."""
