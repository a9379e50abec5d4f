"""Tests that a timed pass is true in continuous time."""
