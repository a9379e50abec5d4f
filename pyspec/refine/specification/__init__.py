"""The specification as an implementation is held to it: its actions, and where it is."""
