"""The former place of modules of `pyspec.run`. The package stays so that they import by their old names."""
