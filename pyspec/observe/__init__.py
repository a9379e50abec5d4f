"""Readers that compare the logs and data files of real servers, and turn them into events for trace validation.

Each system is a folder: `observe.py` reads and compares its files, `map.toml` maps the events to actions, and
`drive.py` runs a small cluster of the real server. docs/dev/observers.md shows how to add one.
"""
