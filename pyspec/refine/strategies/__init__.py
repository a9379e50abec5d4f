"""The ways to find a step that the specification does not allow."""
