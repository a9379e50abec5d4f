"""Five protocols, each written for pyspec, SPIN, stateright and Rumur."""
