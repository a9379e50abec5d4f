"""The language server: serves the answers of `pyspec.editor` and the verdicts of `pyspec.run` to an editor."""
