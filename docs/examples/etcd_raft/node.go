// A node of etcd's Raft library for pyspec's simulator. test_etcd_raft.py checks it against the specification `raft`.
package main

import (
	"errors"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"pyspec"
)

type node struct {
	*raft.RawNode
	env   *pyspec.Env
	store *raft.MemoryStorage
}

func main() { pyspec.Serve(start) }

func start(env *pyspec.Env) (n *node, err error) {
	n = &node{env: env, store: raft.NewMemoryStorage()}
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
		n.ApplyConfChange(&pb.ConfChange{Type: pb.ConfChangeAddNode.Enum(), NodeId: new(uint64(i + 1))})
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

func (n *node) Request(request pyspec.Request) error { return n.advance(n.Propose(request.Body)) }

// A record is what the library asks to be stored at once.
type record struct {
	State   *pb.HardState
	Entries []*pb.Entry
}

func (n *node) keep(r record) error {
	return errors.Join(n.store.SetHardState(r.State), n.store.Append(r.Entries))
}

// advance takes the result of a call of the library, and does what it asks for: store, sync, then send.
func (n *node) advance(err error) error {
	if errors.Is(err, raft.ErrProposalDropped) {
		err = nil
	}
	for err == nil && n.HasReady() {
		ready := n.Ready()
		if r := (record{n.BasicStatus().HardState, ready.Entries}); ready.HardState != nil || len(r.Entries) > 0 {
			err = errors.Join(n.keep(r), n.env.Disk.AppendRecord("wal", r))
		}
		if ready.MustSync {
			err = errors.Join(err, n.env.Disk.Sync("wal"))
		}
		for _, message := range ready.Messages {
			n.env.Send(n.env.Nodes[message.GetTo()-1], packet{n.showMessage(message), message})
		}
		n.Advance(ready)
	}
	return err
}
