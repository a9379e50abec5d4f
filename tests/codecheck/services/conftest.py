import logging

import pytest


@pytest.fixture(autouse=True)
def _keep_no_logs():
    """pytest keeps each record, whose traceback would keep a client alive beyond its run."""
    logging.disable()
    yield
    logging.disable(logging.NOTSET)
