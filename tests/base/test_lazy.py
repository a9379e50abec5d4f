"""Cached properties in several threads."""

import threading

from pyspec.base.lazy import cached_property


def test_two_threads_compute_one_property_of_different_objects_at_once():
    """Under a shared lock the second thread could not reach the barrier."""
    barrier = threading.Barrier(2)
    places = []

    class Waiting:
        @cached_property
        def place(self):
            return barrier.wait(timeout=30)

    threads = [threading.Thread(target=lambda: places.append(Waiting().place)) for _ in range(2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sorted(places) == [0, 1]


def test_the_value_is_computed_once():
    class Fresh:
        @cached_property
        def value(self):
            return object()

    one = Fresh()
    assert one.value is one.value is not Fresh().value
