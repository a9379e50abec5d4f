"""Checks that an implementation refines its specification. Nothing here imports a protocol."""
