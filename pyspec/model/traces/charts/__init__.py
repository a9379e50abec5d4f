"""A trace as a message chart, for every format: `pyspec.draw` lays it out, and `traces.mermaid` writes it as text."""
