"""Searches for a failing run, and shrinks it."""
