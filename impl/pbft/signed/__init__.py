"""The service on a total order among replicas of which some may lie: nothing is believed without signatures.

A protocol gives numbers to operations, and shows 2f + 1 votes for each. Here is the rest, each part on the one before:
`votes` and evidence, `checkpoints` and execution, `clients`, `replacement` of faulty replicas, and the `service`.
"""
