"""Histories of transactions checked against isolation levels: `Checker(transactions(events)).check("serializable")`."""

from pyspec.conform.transactions.check import Checker, Verdict
from pyspec.conform.transactions.dependencies import Anomaly, Dependency
from pyspec.conform.transactions.history import Step, Transaction, Transactions, transactions
from pyspec.conform.transactions.levels import LEVELS, NAMES, SESSIONS

__all__ = [
    "LEVELS", "NAMES", "SESSIONS", "Anomaly", "Checker", "Dependency", "Step", "Transaction", "Transactions", "Verdict",
    "transactions",
]  # fmt: skip
