"""The client protocol of ZooKeeper."""
