"""What each process has for itself: clocks, environment, randomness, signals and modules."""
