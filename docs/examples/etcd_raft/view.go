package main

import (
	"cmp"
	"math"
	"strings"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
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
	// The leader's own match is left out: the specification raises it only when a commit needs it.
	match := map[string]uint64{}
	n.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if id != status.ID {
			match[n.env.Nodes[id-1]] = progress.Match
		}
	})
	return map[string]any{
		"match_index": match,
		"term":        status.GetTerm(),
		"voted_for":   vote,
		"mode":        modes[status.RaftState],
		"log":         log,
		"commit":      status.GetCommit(),
	}
}
