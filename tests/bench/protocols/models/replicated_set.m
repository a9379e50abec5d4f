-- replicated_set.pspec, with the state of replicated_set.rs. Rumur takes | and & for logical operators unless `0 +` precedes a variable.
const TAGS: REPLICA * OWN;
type Replica: 0..REPLICA - 1; Link: 0..REPLICA - 2; Element: 0..ELEMENT - 1; Slot: 0..OWN - 1;
     Tags: 0..(1 << (ELEMENT * TAGS)) - 1; Message: 0..(2 << (ELEMENT * TAGS)) - 1;
var total: 0..TOTAL;
    issued: array [Replica] of 0..OWN;
    live, removed: array [Replica] of Tags;
    inbox: array [Replica] of array [Link] of array [Slot] of Message;

procedure apply(r: Replica; message: Message);
begin
  if message % 2 = 1 then removed[r] := (0 + removed[r]) | (message / 2); end;
  live[r] := ((0 + live[r]) | (message / 2) | (0 + removed[r])) - removed[r];
end;

procedure enqueue(r: Replica; link: Link; message: Message);
begin
  for i: Slot do if inbox[r][link][i] = 0 then inbox[r][link][i] := message; return; end; end;
end;

procedure issue(r: Replica; message: Message);
begin
  total := total + 1; issued[r] := issued[r] + 1;
  apply(r, message);
  for link: Link do enqueue((r + link + 1) % REPLICA, link, message); end;
end;

function seen(r: Replica; e: Element): Tags; begin return (0 + live[r]) & (((1 << TAGS) - 1) << (e * TAGS)); end;
function is_current(r: Replica): boolean; begin return forall link: Link do inbox[r][link][0] = 0 end; end;

startstate begin clear total; clear issued; clear live; clear removed; clear inbox; end;

ruleset r: Replica do
  ruleset e: Element do
    rule total < TOTAL & issued[r] < OWN ==> begin issue(r, 2 << (e * TAGS + r * OWN + issued[r])); end;
    rule total < TOTAL & issued[r] < OWN & seen(r, e) != 0 ==> begin issue(r, 2 * seen(r, e) + 1); end;
  end;
  ruleset link: Link do
    rule inbox[r][link][0] != 0 ==> begin
      apply(r, inbox[r][link][0]);
      for i: Slot do inbox[r][link][i] := i = OWN - 1 ? 0 : inbox[r][link][i + 1]; end;
      assert !is_current(r) | forall o: Replica do live[o] = live[r] | !is_current(o) end;
    end;
  end;
end;
