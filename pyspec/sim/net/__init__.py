"""Simulated sockets, and the calls that wait for them."""
