/* tests/native/ring.pspec */
#define N 7
mtype = { One, Two };
chan to[N] = [4] of { mtype, byte };
byte leaders;

proctype node(chan left, right; byte best) {
    xr left; xs right;
    bool awake = true;
    byte id, neighbour;
    right!One(best);
end:
    do
    :: left?One(id) ->
        if
        :: !awake -> right!One(id)
        :: awake && id == best -> leaders++; assert(leaders <= 1)
        :: else -> neighbour = id; right!Two(id)
        fi
    :: left?Two(id) ->
        if
        :: !awake -> right!Two(id)
        :: awake && neighbour > id && neighbour > best -> best = neighbour; right!One(best)
        :: else -> awake = false
        fi
    od
}

init { byte i; atomic { for (i : 0 .. N - 1) { run node(to[i], to[(i + 1) % N], i * 3 % N + 1) } } }
