"""Seeded scenarios on real servers, one module for each system, and the harness that judges `observe` on them."""
