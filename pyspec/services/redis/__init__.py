"""Redis: the commands of fakeredis, with connections, expiry and failover on simulated time."""
