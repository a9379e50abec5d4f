package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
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
	Term  uint64 `json:"term"`
	Value string `json:"value"`
}

func showEntries(entries []*pb.Entry) []entry {
	shown := []entry{}
	for _, e := range entries {
		shown = append(shown, entry{e.GetTerm(), cmp.Or(strings.Trim(string(e.Data), `"`), "noop")}) // the data is a JSON string
	}
	return shown
}

func (n *node) showMessage(m *pb.Message) map[string]any {
	switch kind, term := m.GetType(), m.GetTerm(); {
	case kind == pb.MsgVote:
		return map[string]any{"_": "RequestVote", "term": term, "last": m.GetIndex(), "last_term": m.GetLogTerm()}
	case kind == pb.MsgVoteResp && !m.GetReject():
		return map[string]any{"_": "Vote", "term": term}
	case kind == pb.MsgApp:
		return map[string]any{"_": "Append", "term": term, "prev": m.GetIndex(), "prev_term": m.GetLogTerm(), "entries": showEntries(m.Entries), "commit": m.GetCommit()}
	case kind == pb.MsgSnap: // the specification never compacts, so a snapshot is an Append from the start
		return map[string]any{"_": "Append", "term": term, "prev": 0, "prev_term": 0, "entries": json.RawMessage(m.Snapshot.Data), "commit": m.Snapshot.Metadata.GetIndex()}
	case kind == pb.MsgHeartbeat: // its commit index is one that the receiver is known to have
		before := append([]entry{{}}, n.showLog()...)[m.GetCommit()]
		return map[string]any{"_": "Append", "term": term, "prev": m.GetCommit(), "prev_term": before.Term, "entries": []entry{}, "commit": m.GetCommit()}
	case kind == pb.MsgAppResp && !m.GetReject() && m.GetIndex() > 0:
		return map[string]any{"_": "Reply", "term": term, "success": true, "match": m.GetIndex()}
	}
	return nil
}

func (n *node) listEntries() []*pb.Entry {
	first, _ := n.store.FirstIndex()
	last, _ := n.store.LastIndex()
	stored, _ := n.store.Entries(first, last+1, math.MaxUint64) // it fails only if there are none
	return stored
}

// showLog returns the entries in the snapshot, and those after it.
func (n *node) showLog() []entry {
	first, _ := n.store.FirstIndex()
	return slices.Concat(n.applied[:first-1], showEntries(n.listEntries()))
}

func (n *node) checkApplied() error {
	if committed := n.showLog()[:n.BasicStatus().GetCommit()]; !slices.Equal(n.applied, committed) {
		return fmt.Errorf("%v was applied, but %v is committed", n.applied, committed)
	}
	return nil
}

func (n *node) View() any {
	status := n.BasicStatus()
	var vote *string
	if status.GetVote() != raft.None {
		vote = &n.env.Nodes[status.GetVote()-1]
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
		"log":         n.showLog(),
		"commit":      status.GetCommit(),
	}
}
