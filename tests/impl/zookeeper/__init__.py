"""Tests of the ZooKeeper front end."""
