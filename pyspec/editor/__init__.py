"""Language services for specifications being edited: diagnostics, navigation, completion, renaming.

The modules here depend on no editor protocol. The servers in `lsp` and `mcp` offer their results.
"""
