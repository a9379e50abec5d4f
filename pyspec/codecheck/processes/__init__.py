"""Nodes in any language: processes that read and write JSON lines (docs/node-protocol.md)."""

from pyspec.codecheck.processes.child import NodeExited
from pyspec.codecheck.processes.maelstrom import MaelstromResult, check_maelstrom
from pyspec.codecheck.processes.node import ProcessNode
from pyspec.codecheck.processes.simulated import Command
from pyspec.codecheck.processes.workloads import WORKLOADS

__all__ = ["WORKLOADS", "Command", "MaelstromResult", "NodeExited", "ProcessNode", "check_maelstrom"]
