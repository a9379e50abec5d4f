-- paxos.pspec, with the state of paxos.rs.
type Acceptor: 1..ACCEPTOR; Ballot: 1..BALLOTS; Value: 1..VALUE;
var prepared: array [Ballot] of boolean;
    promised, voted: array [Acceptor] of 0..BALLOTS;
    promise: array [Ballot] of array [Acceptor] of 0..BALLOTS;
    proposal: array [Ballot] of 0..VALUE;
    accepted: array [Ballot] of array [Acceptor] of boolean;

function may_propose(b: Ballot; v: Value): boolean;
var count: 0..ACCEPTOR;
begin
  for a: Acceptor do
    if promise[b][a] = 1 | (promise[b][a] > 1 & proposal[promise[b][a] - 1] = v) then
      count := 0;
      for o: Acceptor do if promise[b][o] != 0 & promise[b][o] <= promise[b][a] then count := count + 1; end; end;
      if 2 * count > ACCEPTOR then return true; end;
    end;
  end;
  return false;
end;

function is_chosen(b: Ballot): boolean;
var count: 0..ACCEPTOR;
begin
  count := 0;
  for a: Acceptor do if accepted[b][a] then count := count + 1; end; end;
  return 2 * count > ACCEPTOR;
end;

startstate begin clear prepared; clear promised; clear voted; clear promise; clear proposal; clear accepted; end;

ruleset b: Ballot do
  rule !prepared[b] ==> begin prepared[b] := true; end;
  ruleset v: Value do rule proposal[b] = 0 & may_propose(b, v) ==> begin proposal[b] := v; end; end;
  ruleset a: Acceptor do
    rule b > promised[a] & prepared[b] ==> begin promised[a] := b; promise[b][a] := 1 + voted[a]; end;
    rule b >= promised[a] & proposal[b] != 0 & b != voted[a] ==> begin
      promised[a] := b; voted[a] := b; accepted[b][a] := true;
      assert !is_chosen(b) | forall c: Ballot do proposal[c] = proposal[b] | !is_chosen(c) end;
    end;
  end;
end;
