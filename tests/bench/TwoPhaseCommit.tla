---- MODULE TwoPhaseCommit ----
\* Two-phase commit for TLC, with the rules of two_phase_commit.m.
EXTENDS Naturals
CONSTANT N
VARIABLES phase, sent, ready, decision
Managers == 1..N

Init == phase = [r \in Managers |-> "working"] /\ sent = {} /\ ready = {} /\ decision = "undecided"

Decide(how) == decision = "undecided" /\ decision' = how /\ UNCHANGED <<phase, sent, ready>>
Enter(r, new) == phase' = [phase EXCEPT ![r] = new] /\ UNCHANGED <<ready, decision>>

Next == \/ ready = Managers /\ Decide("committed")
        \/ Decide("aborted")
        \/ \E r \in Managers:
              \/ phase[r] = "working" /\ Enter(r, "prepared") /\ sent' = sent \cup {r}
              \/ phase[r] = "working" /\ Enter(r, "aborted") /\ UNCHANGED sent
              \/ decision = "undecided" /\ r \in sent /\ ready' = ready \cup {r} /\ UNCHANGED <<phase, sent, decision>>
              \/ decision # "undecided" /\ Enter(r, decision) /\ UNCHANGED sent

Consistent == ~((\E r \in Managers: phase[r] = "committed") /\ (\E r \in Managers: phase[r] = "aborted"))
====
