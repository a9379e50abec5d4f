"""A preloaded process that runs checks for `pyspec watch`, the language server and the MCP server."""
