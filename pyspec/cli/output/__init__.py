"""The terminal, and report files for continuous integration."""
