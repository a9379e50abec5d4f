"""savarin/pyraft: a follower takes over the leader's commit index from a message that it refuses."""

from raftrole import Role
from raftstate import RaftState, change_state_on_timeout

nodes = {number: RaftState(number) for number in (1, 2, 3)}


def deliver(messages, among):
    """Delivers the messages and all that follow from them, as far as they stay among some nodes."""
    while messages:
        message = messages.pop(0)
        if message.target in among:
            messages += nodes[message.target].handle_message(message)


def elect(number, among):
    while nodes[number].role != Role.LEADER:
        deliver([change_state_on_timeout(nodes[number])], among)


elect(1, {1, 2, 3})
nodes[1].handle_client_log_append(0, 1, "old")  # it reaches no other node
elect(2, {2, 3})
nodes[2].handle_client_log_append(0, 2, "new")
for _ in range(2):
    deliver(nodes[2].handle_leader_heartbeat(), {2, 3})
elect(3, {2, 3})
nodes[3].handle_client_log_append(0, 3, "newer")
deliver(nodes[3].handle_leader_heartbeat(followers=[2]), {2, 3})
deliver(nodes[3].handle_leader_heartbeat(followers=[1]), {1})
for number, node in nodes.items():
    print(f"node {number} has committed", [entry.item for entry in node.log[: node.commit_index + 1]])
