"""Model checking of specification files: discovery, the verdict cache, the choice of engine, expectations."""
