// A node of etcd's Raft library for pyspec's simulator. test_etcd_raft.py checks it against the specification `raft`.
package main

import (
	"encoding/json"
	"errors"
	"strconv"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"pyspec"
)

type node struct {
	*raft.RawNode
	env     *pyspec.Env
	store   *raft.MemoryStorage
	voters  *pb.ConfState
	applied []entry // the state machine, and so the content of a snapshot
	eager   bool    // whether it also sends snapshots that nobody needs
}

func main() { pyspec.Serve(start) }

func start(env *pyspec.Env) (n *node, err error) {
	n = &node{env: env, store: raft.NewMemoryStorage(), eager: env.Rand.IntN(2) == 0}
	if err := pyspec.ReadRecords(env.Disk, "wal", n.keep); err != nil {
		return nil, err
	}
	// Each start draws the options, so that the runs cover their combinations.
	n.RawNode, err = raft.NewRawNode(&raft.Config{
		ID: uint64(env.Index + 1), Storage: n.store, ElectionTick: 3, HeartbeatTick: 1,
		PreVote: env.Rand.IntN(2) == 0, CheckQuorum: env.Rand.IntN(2) == 0, MaxSizePerMsg: env.Rand.Uint64N(32),
		MaxInflightMsgs:          1 + env.Rand.IntN(4),
		MaxCommittedSizePerReady: 64, // by default it is MaxSizePerMsg, and with 0 the library panics: see harm/main.go
	})
	for i := range env.Nodes {
		n.voters = n.ApplyConfChange(&pb.ConfChange{Type: pb.ConfChangeAddNode.Enum(), NodeId: new(uint64(i + 1))})
	}
	return n, err
}

func (n *node) Tick() error {
	n.RawNode.Tick()
	return n.advance(nil)
}

// A packet is a message of the library, and what it is in the specification.
type packet struct {
	View    map[string]any `json:"view"`
	Message *pb.Message    `json:"message"`
}

func (n *node) Receive(_ string, p packet) error { return n.advance(n.Step(p.Message)) }

func (n *node) Request(request pyspec.Request) (err error) {
	switch string(request.Body) {
	case `"read"`:
		n.ReadIndex(strconv.AppendInt(nil, request.ID, 10))
	case `"transfer"`:
		n.TransferLeader(uint64(1 + n.env.Rand.IntN(len(n.env.Nodes))))
	case `"compact"`:
		err = n.compact()
	default:
		err = n.Propose(request.Body)
	}
	return n.advance(err)
}

// compact replaces the entries that have been applied by a snapshot.
func (n *node) compact() error {
	index := uint64(len(n.applied))
	if first, _ := n.store.FirstIndex(); index < first {
		return nil
	}
	data, _ := json.Marshal(n.applied)
	snapshot, err := n.store.CreateSnapshot(index, n.voters, data)
	err = errors.Join(err, n.store.Compact(index))
	return errors.Join(err, n.env.Disk.AppendRecord("wal", record{n.BasicStatus().HardState, snapshot, n.listEntries()}))
}

// A record is what the library asks to be stored at once.
type record struct {
	State    *pb.HardState
	Snapshot *pb.Snapshot
	Entries  []*pb.Entry
}

func (n *node) keep(r record) (err error) {
	if !raft.IsEmptySnap(r.Snapshot) {
		err = errors.Join(n.store.ApplySnapshot(r.Snapshot), json.Unmarshal(r.Snapshot.Data, &n.applied))
	}
	return errors.Join(err, n.store.SetHardState(r.State), n.store.Append(r.Entries))
}

// advance takes the result of a call of the library, and does what it asks for: store, sync, apply, then send.
func (n *node) advance(err error) error {
	if errors.Is(err, raft.ErrProposalDropped) {
		err = nil
	}
	for err == nil && n.HasReady() {
		ready := n.Ready()
		if r := (record{n.BasicStatus().HardState, ready.Snapshot, ready.Entries}); ready.HardState != nil || len(r.Entries) > 0 {
			err = errors.Join(n.keep(r), n.env.Disk.AppendRecord("wal", r))
		}
		if ready.MustSync || !raft.IsEmptySnap(ready.Snapshot) {
			err = errors.Join(err, n.env.Disk.Sync("wal"))
		}
		n.applied = append(n.applied, showEntries(ready.CommittedEntries)...)
		for _, message := range ready.Messages {
			n.send(message)
		}
		for _, read := range ready.ReadStates {
			id, _ := strconv.ParseInt(string(read.RequestCtx), 10, 64)
			n.env.Reply(id, read.Index)
		}
		n.Advance(ready)
	}
	return errors.Join(err, n.checkApplied())
}

func (n *node) send(message *pb.Message) {
	to := n.env.Nodes[message.GetTo()-1]
	// A leader may send a snapshot at any time. The library sends one only to a follower that is far behind.
	if index := uint64(len(n.applied)); n.eager && message.GetType() == pb.MsgApp && index > 0 && n.env.Rand.IntN(4) == 0 {
		data, _ := json.Marshal(n.applied)
		metadata := &pb.SnapshotMetadata{ConfState: n.voters, Index: &index, Term: new(n.applied[index-1].Term)}
		extra := &pb.Message{Type: pb.MsgSnap.Enum(), From: message.From, To: message.To, Term: message.Term, Snapshot: &pb.Snapshot{Data: data, Metadata: metadata}}
		n.env.Send(to, packet{n.showMessage(extra), extra})
	}
	// Raft lets a leader send any slice of its log. The library seldom sends an empty one, so this adds some.
	if entries := message.Entries; message.GetType() == pb.MsgApp && len(entries) > 0 && n.env.Rand.IntN(4) == 0 {
		message.Entries = nil
		n.env.Send(to, packet{n.showMessage(message), message})
		message.Entries = entries
	}
	n.env.Send(to, packet{n.showMessage(message), message})
	if message.GetType() == pb.MsgSnap {
		n.ReportSnapshot(message.GetTo(), []raft.SnapshotStatus{raft.SnapshotFinish, raft.SnapshotFailure}[n.env.Rand.IntN(2)])
	}
}
