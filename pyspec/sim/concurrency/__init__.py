"""Simulated threads, locks and thread pools."""
