"""The former place of `pyspec.mcp`. The package stays so that its modules import by their old names."""
