/* broadcast.pspec. Values count from 1. What a node has heard takes two bits for each of at most four senders. */
#include "each.pml"
#define TRAITOR (NODE - 1)
byte echo[NODE], ready[NODE], delivered[NODE], echoes[NODE], readies[NODE];
hidden byte value, support;
#define HEARD(from, sender) (from[_pid] >> 2 * sender & 3)
#define AGREES(sender, from) + (HEARD(from, sender) == value)
#define DIFFERS(n, _) || delivered[n] && delivered[n] != value

inline on_echo(sender) {
  echoes[_pid] = echoes[_pid] | value << 2 * sender;
  if :: 2 * (0 EACH(NODE, AGREES, echoes)) > NODE + 1 -> ready[_pid] = value; echoes[_pid] = 0 :: else fi
}

inline on_ready(sender) {
  readies[_pid] = readies[_pid] | value << 2 * sender;
  support = 0 EACH(NODE, AGREES, readies);
  if :: support > 1 && !ready[_pid] -> ready[_pid] = value; echoes[_pid] = 0 :: else fi;
  if :: support > 2 -> delivered[_pid] = value; readies[_pid] = 0; assert(!(false EACH(NODE, DIFFERS, _))) :: else fi
}

#define RECEIVE(sender, echoed, readied) \
  :: d_step { echoed && !ready[_pid] && !HEARD(echoes, sender) -> value = echoed; on_echo(sender) } \
  :: d_step { readied && !delivered[_pid] && !HEARD(readies, sender) -> value = readied; on_ready(sender) }
#define FROM(sender, _) RECEIVE(sender, echo[sender], ready[sender])
#define FORGED(v, _) :: d_step { !echo[_pid] -> echo[_pid] = v + 1 } RECEIVE(TRAITOR, v + 1, v + 1)
active [NODE - 1] proctype node() { do EACH(NODE, FROM, _) EACH(VALUE, FORGED, _) od }
