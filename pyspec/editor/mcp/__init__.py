"""The Model Context Protocol server: offers `pyspec.run` and `pyspec.editor` as tools."""
