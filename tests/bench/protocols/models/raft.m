-- raft.pspec, with the state of raft.rs. Terms and positions in a log count from 1.
type Server: 1..SERVER; Term: 1..TERMS; Position: 1..ENTRIES; Length: 0..ENTRIES;
     Rank: 0..(TERMS + 1) * (ENTRIES + 1); Servers: array [Server] of boolean;
var term: array [Server] of 0..TERMS;
    mode: array [Server] of enum { follower, candidate, leader };
    sent: 0..APPENDS;
    has_voted: Servers;
    length, commit: array [Server] of Length;
    log: array [Server] of array [Position] of 0..TERMS;
    asked: array [Term] of array [Server] of Rank;
    votes: array [Term] of array [Server] of Servers;
    appends: array [Term] of array [Position] of record
      previous, entry: 0..TERMS; commits: array [Length] of boolean; stored: Servers;
    end;

function term_at(n: Server; i: Length): 0..TERMS; begin return i = 0 ? 0 : log[n][i]; end;
function rank(n: Server): Rank; begin return 1 + term_at(n, length[n]) * (ENTRIES + 1) + length[n]; end;

function wins_with(others: Servers): boolean;
var count: Server;
begin
  count := 1;
  for n: Server do if others[n] then count := count + 1; end; end;
  return 2 * count > SERVER;
end;

procedure observe(n: Server; t: Term);
begin
  if t > term[n] then term[n] := t; mode[n] := follower; has_voted[n] := false; end;
end;

procedure compare_commits(n: Server);
begin
  assert forall i: Position do i > commit[n] | forall o: Server do i > commit[o] | log[o][i] = log[n][i] end end;
end;

startstate begin
  sent := 0;
  clear term; clear mode; clear has_voted; clear length; clear commit; clear log; clear asked; clear votes; clear appends;
end;

ruleset n: Server do
  rule term[n] < TERMS & mode[n] != leader ==> begin
    term[n] := term[n] + 1; mode[n] := candidate; has_voted[n] := true; asked[term[n]][n] := rank(n);
  end;
  rule mode[n] = candidate & wins_with(votes[term[n]][n]) ==> begin
    assert forall o: Server do mode[o] != leader | term[o] != term[n] end;
    mode[n] := leader;
  end;
  rule mode[n] = leader & length[n] < ENTRIES ==> begin length[n] := length[n] + 1; log[n][length[n]] := term[n]; end;
  ruleset i: Position do
    rule mode[n] = leader & sent < APPENDS & i <= length[n] & !appends[term[n]][i].commits[commit[n]] ==> begin
      sent := sent + 1;
      alias m: appends[term[n]][i] do m.previous := term_at(n, i - 1); m.entry := log[n][i]; m.commits[commit[n]] := true; end;
    end;
    rule mode[n] = leader & i > commit[n] & log[n][i] = term[n] & wins_with(appends[term[n]][i].stored) ==> begin
      commit[n] := i; compare_commits(n);
    end;
  end;
  ruleset t: Term; asker: Server do
    rule (t > term[n] | (t = term[n] & !has_voted[n])) & asked[t][asker] != 0 ==> begin
      observe(n, t);
      if asked[t][asker] >= rank(n) then has_voted[n] := true; votes[t][asker][n] := true; end;
    end;
  end;
  ruleset t: Term; i: Position; c: Length do
    rule appends[t][i].commits[c] & (t > term[n] | (t = term[n] & mode[n] != leader)) ==> begin
      observe(n, t);
      mode[n] := follower;
      if i - 1 <= length[n] & term_at(n, i - 1) = appends[t][i].previous then
        if log[n][i] != appends[t][i].entry then
          for j: Position do if j > i then log[n][j] := 0; end; end;
          log[n][i] := appends[t][i].entry; length[n] := i;
        end;
        if c > commit[n] & i > commit[n] then commit[n] := c < i ? c : i; end;
        appends[t][i].stored[n] := true;
        compare_commits(n);
      end;
    end;
  end;
end;
