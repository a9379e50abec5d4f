/* raft_election.pspec. A bag is a sorted channel, from which any message may be taken. */
mtype = { Request, Vote };
chan bag[3] = [8] of { mtype, byte, byte };
byte led[3];

inline take(t, from) {
    if
    :: atomic { mine??Request(t, eval(from)) -> if :: t > term -> term = t; candidate = false; bag[from]!!Vote(t, _pid) :: else fi }
    :: atomic { mine??Vote(t, eval(from)) -> if :: t == term && candidate -> candidate = false; assert(!led[t]); led[t] = _pid + 1 :: else fi }
    fi
}

active [3] proctype node() {
    chan mine = bag[_pid];
    byte term, a = (_pid + 1) % 3, b = (_pid + 2) % 3;
    bool candidate;
end:
    do
    :: atomic { term < 2 -> term++; candidate = true; bag[a]!!Request(term, _pid); bag[b]!!Request(term, _pid) }
    :: take(1, a) :: take(1, b) :: take(2, a) :: take(2, b)
    od
}
