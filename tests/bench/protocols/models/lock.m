-- lock.pspec. 0 is no thread. Rumur copies the state for each rule that it tries, so a thread has one rule.
type Thread: 1..THREAD;
var newest: 0..THREAD;
    place: array [Thread] of enum { reset, swap, block, link, wait, critical, look, leave, expect, wake };
    ahead, behind: array [Thread] of 0..THREAD;
    blocked: array [Thread] of boolean;

procedure enter(t: Thread);
begin
  assert forall o: Thread do place[o] != critical end;
  place[t] := critical;
end;

startstate begin clear newest; clear place; clear ahead; clear behind; clear blocked; end;

ruleset t: Thread do
  rule !(place[t] = wait & blocked[t]) & !(place[t] = expect & behind[t] = 0) ==> begin
    switch place[t]
    case reset: behind[t] := 0; place[t] := swap;
    case swap: ahead[t] := newest; newest := t; if ahead[t] = 0 then enter(t); else place[t] := block; end;
    case block: blocked[t] := true; place[t] := link;
    case link: behind[ahead[t]] := t; ahead[t] := 0; place[t] := wait;
    case wait: enter(t);
    case critical: place[t] := look;
    case look: place[t] := behind[t] = 0 ? leave : wake;
    case leave: if newest = t then newest := 0; place[t] := reset; else place[t] := expect; end;
    case expect: place[t] := wake;
    case wake: blocked[behind[t]] := false; place[t] := reset;
    end;
  end;
end;
