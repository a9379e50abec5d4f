"""Tests of the MongoDB front end."""
