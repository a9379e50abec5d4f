"""ZooKeeper, observed through the data folders and text logs of its servers."""
