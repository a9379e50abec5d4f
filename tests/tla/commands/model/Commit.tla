------------------------------- MODULE Commit -------------------------------
(* Two-phase commit over a network that keeps every message. *)
CONSTANTS Node, Hasty
VARIABLES state, decision, msgs
vars == <<state, decision, msgs>>

Init == /\ state = [n \in Node |-> "working"]
        /\ decision = "open"
        /\ msgs = {}

\* A node promises that it can commit.
Prepare(n) == /\ state[n] = "working"
              /\ state' = [state EXCEPT ![n] = "prepared"]
              /\ msgs' = msgs \cup {[type |-> "Yes", node |-> n]}
              /\ UNCHANGED decision

Refuse(n) == /\ state[n] = "working"
             /\ state' = [state EXCEPT ![n] = "aborted"]
             /\ UNCHANGED <<decision, msgs>>

Voted(n) == [type |-> "Yes", node |-> n] \in msgs

Decide(d) == /\ decision = "open"
             /\ d = "committed" => IF Hasty THEN \E n \in Node : Voted(n) ELSE \A n \in Node : Voted(n)
             /\ decision' = d
             /\ msgs' = msgs \cup {[type |-> "Outcome", is |-> d]}
             /\ UNCHANGED state

Learn(n) == \E m \in msgs : /\ m.type = "Outcome"
                            /\ state[n] \in {"working", "prepared"}
                            /\ state' = [state EXCEPT ![n] = m.is]
                            /\ UNCHANGED <<decision, msgs>>

Next == \/ \E n \in Node : Prepare(n) \/ Refuse(n) \/ Learn(n)
        \/ \E d \in {"committed", "aborted"} : Decide(d)

Spec == Init /\ [][Next]_vars /\ WF_vars(Next)

Agreement == \A a, b \in Node : ~(state[a] = "committed" /\ state[b] = "aborted")
Termination == <>(\A n \in Node : state[n] \in {"committed", "aborted"})
=============================================================================
