/* raft.pspec, with the state of raft.rs. */
#include "each.pml"
mtype = { follower, candidate, leader };
typedef Server { byte term, length, commit, entries[ENTRIES]; mtype mode = follower; byte has_voted }
typedef Mail { byte asked[SERVER], votes[SERVER], previous[ENTRIES], entry[ENTRIES], commits[ENTRIES], stored[ENTRIES] }
Server servers[SERVER];
Mail mail[TERMS];
byte sent;
hidden byte j, k;
#define me servers[_pid]
#define mine mail[me.term - 1]
#define TERM_AT(n) (n == 0 -> 0 : me.entries[n - 1])
#define RANK (1 + TERM_AT(me.length) * (ENTRIES + 1) + me.length)
#define WINS_WITH(others) MAJORITY(others | 1 << _pid, SERVER)

inline observe(t) { if :: t >= me.term -> me.term = t + 1; me.mode = follower; me.has_voted = false :: else fi }

inline compare_commits() {
  for (j : 0 .. me.commit - 1) {
    for (k : 0 .. SERVER - 1) { assert(j >= servers[k].commit || servers[k].entries[j] == me.entries[j]) }
  }
  skip
}

inline on_request(t, asker) {
  observe(t);
  if :: mail[t].asked[asker] >= RANK -> me.has_voted = true; mail[t].votes[asker] = mail[t].votes[asker] | 1 << _pid :: else fi
}

inline on_append(t, i, c) {
  (mail[t].commits[i] >> (c) & 1) && (t >= me.term || t + 1 == me.term && me.mode != leader);
  observe(t);
  me.mode = follower;
  if
  :: i <= me.length && TERM_AT(i) == mail[t].previous[i] ->
     if
     :: me.entries[i] != mail[t].entry[i] ->
        for (j : i .. ENTRIES - 1) { me.entries[j] = 0 }
        me.entries[i] = mail[t].entry[i]; me.length = i + 1
     :: else
     fi;
     j = (c > i -> i + 1 : c);
     me.commit = (j > me.commit -> j : me.commit);
     mail[t].stored[i] = mail[t].stored[i] | 1 << _pid;
     compare_commits()
  :: else
  fi
}

#define RIVAL(n, _) || servers[n].mode == leader && servers[n].term == me.term
#define LEAD(i, _) \
  :: d_step { me.mode == leader && sent < APPENDS && i < me.length && !(mine.commits[i] >> me.commit & 1) -> sent++; \
       mine.previous[i] = TERM_AT(i); mine.entry[i] = me.entries[i]; mine.commits[i] = mine.commits[i] | 1 << me.commit } \
  :: d_step { me.mode == leader && i >= me.commit && me.entries[i] == me.term && WINS_WITH(mine.stored[i]) -> \
       me.commit = i + 1; compare_commits() }
#define REQUEST(asker, t) \
  :: d_step { mail[t].asked[asker] && (t >= me.term || t + 1 == me.term && !me.has_voted) -> on_request(t, asker) }
#define COMMITTING(c, slot) :: d_step { on_append((slot / ENTRIES), (slot % ENTRIES), c + 1) }
#define APPEND(i, t) :: d_step { on_append(t, i, 0) } INMOST(ENTRIES, COMMITTING, (t * ENTRIES + i))
#define RECEIVE(t, _) INNER(SERVER, REQUEST, t) INNER(ENTRIES, APPEND, t)

active [SERVER] proctype server() {
  do
  :: d_step { me.mode != leader && me.term < TERMS -> me.term++; me.mode = candidate; me.has_voted = true; mine.asked[_pid] = RANK }
  :: d_step { me.mode == candidate && WINS_WITH(mine.votes[_pid]) -> assert(!(false EACH(SERVER, RIVAL, _))); me.mode = leader }
  :: d_step { me.mode == leader && me.length < ENTRIES -> me.entries[me.length] = me.term; me.length++ }
  EACH(ENTRIES, LEAD, _)
  EACH(TERMS, RECEIVE, _)
  od
}
