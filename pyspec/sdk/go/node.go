// Package pyspec runs a Go program as a node of pyspec's deterministic simulator.
//
// Implement [Node] and call [Serve] from main. Take messages, time, random numbers and storage from the [Env].
// Package replay runs the tests that pyspec generates. The manual is docs/other-languages.md in pyspec's repository.
package pyspec

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"
)

// A Node is one node of the program. Nodes send each other messages of type M, which travel as JSON.
//
// The methods are called one at a time, and each must finish its work before it returns.
// An error or a panic fails the run.
type Node[M any] interface {
	// Receive handles a message from a node.
	Receive(from string, message M) error
	// Tick is called at a fixed interval of simulated time.
	Tick() error
	// View returns a map or struct with the node's state in the variables of the specification.
	// It is called after every step, and must not change the node.
	View() any
}

// A RequestHandler is a Node that also takes requests from clients.
type RequestHandler interface {
	Request(request Request) error
}

// A Request is what the adapter passed to node.request. [Env.Reply] answers it.
type Request struct {
	ID   int64
	Body json.RawMessage
}

// Decode stores the body in target, as [json.Unmarshal] does.
func (r Request) Decode(target any) error {
	if err := json.Unmarshal(r.Body, target); err != nil {
		return fmt.Errorf("cannot decode the request %s: %w", r.Body, err)
	}
	return nil
}

// An Env is a node's access to the simulation, from one start until the next crash.
// It is not safe for concurrent use.
type Env struct {
	Name  string   // this node, such as "n1"
	Nodes []string // all nodes, this one included
	Index int      // of this node in Nodes, for libraries that number their nodes
	Role  string   // the node's role in the specification, if it has one

	Disk *Disk
	// Folder is a real folder that survives restarts. Unlike Disk, it never loses a write.
	Folder string

	Rand *rand.Rand // seeded by the simulator
	// Entropy yields seeded random bytes. [Serve] makes it the Reader of crypto/rand.
	Entropy io.Reader

	origin  int64 // the Unix time at which the monotonic clock was zero, in microseconds
	now     int64
	effects []effect
}

func newEnv(start input) *Env {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], start.Seed)
	source := rand.NewChaCha8(seed)
	env := &Env{
		Name:    start.Node,
		Nodes:   start.Nodes,
		Index:   slices.Index(start.Nodes, start.Node),
		Role:    start.Role,
		Folder:  start.Folder,
		Rand:    rand.New(source),
		Entropy: source,
		origin:  start.Wall - start.Now,
		now:     start.Now,
	}
	env.Disk = newDisk(start.Files, env.record)
	return env
}

// Peers returns the names of the other nodes.
func (e *Env) Peers() []string {
	return slices.DeleteFunc(slices.Clone(e.Nodes), func(name string) bool { return name == e.Name })
}

// Now returns the node's simulated time, which stands still during a step.
// Write env.Now().Sub(t) for time.Since(t), which reads the real clock.
func (e *Env) Now() time.Time {
	return time.UnixMicro(e.origin + e.now).UTC()
}

// Send sends a copy of the message to a node. It panics if encoding/json cannot encode the message.
func (e *Env) Send(to string, message any) {
	e.record(effect{Op: "send", To: to, Body: encodeBody(message)})
}

// Reply answers the request with this ID, in any step and from any node.
// It panics if encoding/json cannot encode the body.
func (e *Env) Reply(id int64, body any) {
	e.record(effect{Op: "reply", ID: &id, Body: encodeBody(body)})
}

// record keeps messages and changes of files in one order, since a crash can fall between any two of them.
func (e *Env) record(done effect) {
	e.effects = append(e.effects, done)
}

func encodeBody(body any) json.RawMessage {
	data, err := json.Marshal(body)
	if err != nil {
		panic(fmt.Errorf("cannot send a %T: %w", body, err))
	}
	return data
}
