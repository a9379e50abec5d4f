/* replicated_set.pspec, with the state of replicated_set.rs. */
#include "each.pml"
#define TAGS (REPLICA * OWN)
#define LINKS (REPLICA - 1)
byte total, issued[REPLICA], waiting[REPLICA];
int live[REPLICA], removed[REPLICA];
chan inbox[REPLICA * LINKS] = [OWN] of { int };
hidden int message, i;

inline apply() {
  removed[_pid] = removed[_pid] | (message & 1 -> message >> 1 : 0);
  live[_pid] = (live[_pid] | message >> 1) & ~removed[_pid];
  for (i : 0 .. REPLICA - 1) { assert(waiting[_pid] || waiting[i] || live[i] == live[_pid]) }
  skip
}

inline issue() {
  total++; issued[_pid]++;
  for (i : 0 .. LINKS - 1) { inbox[(_pid + i + 1) % REPLICA * LINKS + i] ! message; waiting[(_pid + i + 1) % REPLICA]++ }
  apply()
}

#define MAY_ISSUE (total < TOTAL && issued[_pid] < OWN)
#define SEEN(e) (live[_pid] & ((1 << TAGS) - 1) << e * TAGS)
#define CHANGE(e, _) \
  :: d_step { MAY_ISSUE -> message = 2 << (e * TAGS + _pid * OWN + issued[_pid]); issue() } \
  :: d_step { MAY_ISSUE && SEEN(e) -> message = SEEN(e) << 1 | 1; issue() }
#define RECEIVE(link, _) \
  :: d_step { link < LINKS && len(inbox[_pid * LINKS + link]) -> inbox[_pid * LINKS + link] ? message; waiting[_pid]--; apply() }
active [REPLICA] proctype replica() { do EACH(ELEMENT, CHANGE, _) EACH(REPLICA, RECEIVE, _) od }
