/* token_ring.pspec */
#define N 7
chan to[N] = [1] of { bit };
byte inside;

proctype node(chan left, right; bool holds) {
    xr left; xs right;
    byte work;
    do
    :: do :: work < 3 -> work++ :: else -> break od;
       if :: holds -> holds = false :: else -> left?1 fi;
       atomic { inside++; assert(inside == 1) }
       inside--; work = 0; right!1
    od
}

init { byte i; atomic { for (i : 0 .. N - 1) { run node(to[i], to[(i + 1) % N], i == 0) } } }
