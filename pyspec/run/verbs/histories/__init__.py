"""The commands that check what clients saw: `linearizable`, `transactions` and `maelstrom`."""
