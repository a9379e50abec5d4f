"""Reads and compares the binary logs of MySQL and MariaDB, for the systems `mysql`, `mariadb` and `galera`.

Reading: `files` finds the logs, `events`, `gtids` and `rows` decode them, and `log` indexes their transactions.
Comparing: `pairs` matches two logs, `content` examines transactions with the same GTID, and `causes` those that one
server lacks. `purged` and `holes` compare GTIDs whose logs are gone, and `unseen` says what no log shows.
`reuse` tells equal transactions apart by their times, and `filters` excuses what a replica is meant to lack.
`findings`, `sides`, `advice` and `window` describe the result, and `compare` is the entry point.
"""
