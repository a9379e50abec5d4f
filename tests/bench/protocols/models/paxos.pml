/* paxos.pspec, with the state of paxos.rs. */
#include "each.pml"
byte prepared, promised[ACCEPTOR], voted[ACCEPTOR], promises[BALLOTS * ACCEPTOR], proposal[BALLOTS], accepted[BALLOTS];
byte safe[BALLOTS]; /* the values that the promises allow; a guard cannot loop, and this adds no states */
hidden byte i, j, count, chosen;
#define promise(b, a) promises[(b) * ACCEPTOR + a]

inline make_promise(b) {
  promised[_pid] = b + 1; promise(b, _pid) = 1 + voted[_pid];
  for (i : 0 .. ACCEPTOR - 1) {
    count = 0;
    for (j : 0 .. ACCEPTOR - 1) { count = count + (promise(b, j) && promise(b, j) <= promise(b, i)) }
    if
    :: 2 * count > ACCEPTOR -> safe[b] = safe[b] | (promise(b, i) == 1 -> 255 : 1 << proposal[promise(b, i) - 2])
    :: else
    fi
  }
  skip
}

inline vote(b) {
  promised[_pid] = b + 1; voted[_pid] = b + 1; accepted[b] = accepted[b] | 1 << _pid;
  chosen = 0;
  for (i : 0 .. BALLOTS - 1) { chosen = chosen | MAJORITY(accepted[i], ACCEPTOR) << proposal[i] }
  assert((chosen & (chosen - 1)) == 0)
}

#define ANSWER(b, _) \
  :: d_step { (prepared >> b & 1) && b + 1 > promised[_pid] -> make_promise(b) } \
  :: d_step { proposal[b] && b + 1 >= promised[_pid] && b + 1 != voted[_pid] -> vote(b) }
active [ACCEPTOR] proctype acceptor() { do EACH(BALLOTS, ANSWER, _) od }

#define PROPOSE(v, b) :: d_step { !proposal[b] && (safe[b] >> (v + 1) & 1) -> proposal[b] = v + 1 }
#define LEAD(b, _) :: d_step { !(prepared >> b & 1) -> prepared = prepared | 1 << b } INNER(VALUE, PROPOSE, b)
active proctype proposers() { do EACH(BALLOTS, LEAD, _) od }
