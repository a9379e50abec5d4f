-- broadcast.pspec, with the state of broadcast.rs.
const TRAITOR: NODE;
type Node: 1..NODE; Correct: 1..NODE - 1; Value: 1..VALUE; Values: array [Node] of 0..VALUE;
var echo, ready, delivered: Values;
    echoes, readies: array [Correct] of Values;

function support(var heard: Values; v: Value): 0..NODE;
var count: 0..NODE;
begin
  count := 0;
  for n: Node do if heard[n] = v then count := count + 1; end; end;
  return count;
end;

procedure on_echo(n, sender: Node; v: Value);
begin
  echoes[n][sender] := v;
  if 2 * support(echoes[n], v) > NODE + 1 then ready[n] := v; clear echoes[n]; end;
end;

procedure on_ready(n, sender: Node; v: Value);
var count: 0..NODE;
begin
  readies[n][sender] := v;
  count := support(readies[n], v);
  if count > 1 & ready[n] = 0 then ready[n] := v; clear echoes[n]; end;
  if count > 2 then
    delivered[n] := v; clear readies[n];
    assert forall o: Node do delivered[o] = 0 | delivered[o] = v end;
  end;
end;

startstate begin clear echo; clear ready; clear delivered; clear echoes; clear readies; end;

ruleset n: Correct do
  ruleset v: Value do
    rule echo[n] = 0 ==> begin echo[n] := v; end;
    rule ready[n] = 0 & echoes[n][TRAITOR] = 0 ==> begin on_echo(n, TRAITOR, v); end;
    rule delivered[n] = 0 & readies[n][TRAITOR] = 0 ==> begin on_ready(n, TRAITOR, v); end;
  end;
  ruleset o: Correct do
    rule echo[o] != 0 & ready[n] = 0 & echoes[n][o] = 0 ==> begin on_echo(n, o, echo[o]); end;
    rule ready[o] != 0 & delivered[n] = 0 & readies[n][o] = 0 ==> begin on_ready(n, o, ready[o]); end;
  end;
end;
