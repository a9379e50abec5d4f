"""Redis, ZooKeeper and MongoDB inside the simulator."""
