"""Base mappings for the services of `impl.shared`, and a model of Redis."""
