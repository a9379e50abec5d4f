"""Explains a failure, or says what a pass covers."""
