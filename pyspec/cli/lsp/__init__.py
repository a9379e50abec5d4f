"""The former place of `pyspec.lsp`. The package stays so that its modules import by their old names."""
