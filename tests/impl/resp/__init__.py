"""Tests of the Redis front end."""
