"""The functions of `pyspec.run` that check what clients saw: `linearizable` and `transactions`."""
