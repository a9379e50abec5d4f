"""Partial-order reduction: which steps of an instance commute. The search uses that in runtime/stubborn.h."""
