"""Reads recorded client histories, for all history checkers.

::

    for call in read_calls("history.edn").calls:
        call.process, call.f, call.value      # the request; call.line is its line in the file
        call.outcome                          # "ok", "fail" (it did not happen) or "info" (unknown)
        call.returned                         # the value of its return, which is in call.end_line
        call.start, call.end                  # `a.end < b.start`: a had returned before b was called

The format is detected from the content: JSON (lines, or one list), EDN (maps, or one vector), Jepsen's log lines, or
CSV with a header. In `value` and `returned`, lists become tuples, maps dicts, sets frozensets, and Clojure's keywords
strings without their colon.

EDN may also have vectors `[process :type :f value]`. In a log, lines other than
`INFO  jepsen.util - 3 :invoke :cas [1 2]` are skipped. CSV may be separated by tabs; an empty cell in the row of a read
is null, and TRUE and FALSE are booleans.

An operation is a call and its return, or a single line with `start` and `end`. A call without a return counts as
`info`. Lines of the type `fault`, and those of the process `nemesis`, appear only in the timeline. Keys come from the
field `key`, or from `[key value]` pairs as jepsen.independent writes them. The number 5 and the string "5" are the same
key.

Times are numbers, dates with a time, or times of day. If every client line has a time, the times determine the order,
and otherwise the lines do. Lines of different processes with equal times are concurrent, unless every line has an
`index`.
"""

from pyspec.histories.operations.calls import FOREVER, Call, Recording, make_calls, read_calls
from pyspec.histories.operations.events import Event

__all__ = ["FOREVER", "Call", "Event", "Recording", "make_calls", "read_calls"]
