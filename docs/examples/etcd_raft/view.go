package main

import (
	"cmp"
	"math"
	"strings"

	"go.etcd.io/raft/v3"
)

// The specification has no pre-votes: a server that asks for them still counts as a follower.
var modes = map[raft.StateType]string{
	raft.StateFollower:     "follower",
	raft.StatePreCandidate: "follower",
	raft.StateCandidate:    "candidate",
	raft.StateLeader:       "leader",
}

type entry struct {
	Term  uint64
	Value string
}

func (n *node) View() any {
	status := n.BasicStatus()
	var vote *string
	if status.GetVote() != raft.None {
		vote = &n.env.Nodes[status.GetVote()-1]
	}
	last, _ := n.store.LastIndex()
	stored, _ := n.store.Entries(1, last+1, math.MaxUint64) // it fails only if the log is empty
	var log []entry
	for _, e := range stored {
		log = append(log, entry{e.GetTerm(), cmp.Or(strings.Trim(string(e.Data), `"`), "noop")}) // the data is a JSON string
	}
	return map[string]any{
		"term":      status.GetTerm(),
		"voted_for": vote,
		"mode":      modes[status.RaftState],
		"log":       log,
		"commit":    status.GetCommit(),
	}
}
