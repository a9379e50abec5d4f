"""Chooses the faults and client calls of a run."""
