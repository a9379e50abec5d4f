"""Published libraries on the simulated services, and bugs that they have fixed."""
