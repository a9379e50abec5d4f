"""Runs one schedule, and records what the program does."""
