"""Durable records, on real disks and on disks that forget what a crash would lose."""
