/* paxos.pspec */
mtype = { Prepare, Accept, Promise, Accepted };
chan down[6] = [2] of { mtype, byte };
chan up[6] = [2] of { mtype, byte, byte };
byte chosen;

proctype proposer(byte own; chan a, b, c, x, y, z) {
    xs a, b, c; xr x, y, z;
    mtype kind;
    byte highest, promises, votes, voted, value;
    atomic { a!Prepare(0); b!Prepare(0); c!Prepare(0) }
end:
    do
    :: if :: x?kind(voted, value) :: y?kind(voted, value) :: z?kind(voted, value) fi;
       if
       :: kind == Promise -> promises++;
          if :: promises <= 2 && voted > highest -> highest = voted; own = value :: else fi;
          if :: promises == 2 -> a!Accept(own); b!Accept(own); c!Accept(own) :: else fi
       :: else -> votes++;
          if :: votes == 2 -> atomic { assert(chosen == 0 || chosen == own); chosen = own } :: else fi
       fi;
       kind = 0; voted = 0; value = 0
    od
}

inline serve(p, from, back) {
    if
    :: from?Prepare(_) -> if :: p > promised -> promised = p; back!Promise(ballot, vote) :: else fi
    :: from?Accept(value) -> if :: p >= promised -> ballot = p; vote = value; back!Accepted(0, 0) :: else fi; value = 0
    fi
}

proctype acceptor(chan a, b, x, y) {
    xr a, b; xs x, y;
    byte promised, ballot, vote, value;
end:
    do :: serve(1, a, x) :: serve(2, b, y) od
}

init {
    byte i;
    atomic {
        for (i : 0 .. 1) { run proposer(i + 1, down[i], down[i + 2], down[i + 4], up[i], up[i + 2], up[i + 4]) }
        for (i : 0 .. 2) { run acceptor(down[2 * i], down[2 * i + 1], up[2 * i], up[2 * i + 1]) }
    }
}
