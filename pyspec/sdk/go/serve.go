package pyspec

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"

	"pyspec/internal/plain"
)

// An input is a line from the simulator, with the fields of all its types.
type input struct {
	Type string
	Now  int64

	Node, Role, Folder string
	Nodes              []string
	Seed               uint64
	Wall               int64
	Files              map[string][]byte

	From string
	ID   int64
	Body json.RawMessage
}

// An answer is the line that ends a step.
type answer struct {
	Effects []effect        `json:"effects,omitempty"`
	View    json.RawMessage `json:"view,omitempty"`
	Error   string          `json:"error,omitempty"`
}

// An effect is a message or a change of a file. Fields for which zero is a value are pointers.
type effect struct {
	Op     string          `json:"op"`
	File   string          `json:"file,omitempty"`
	To     string          `json:"to,omitempty"`
	ID     *int64          `json:"id,omitempty"`
	Offset *int            `json:"offset,omitempty"`
	Size   *int            `json:"size,omitempty"`
	Data   *[]byte         `json:"data,omitempty"`
	Body   json.RawMessage `json:"body,omitempty"`
}

// Serve answers the simulator on standard input and output, and returns at the end of the input.
//
// It calls start for every start and restart of a node. One process serves many nodes and runs in turn,
// so start must not depend on package variables that an earlier node has changed.
// Serve points os.Stdout at standard error, so the program may print.
// It replaces the Reader of crypto/rand with the node's seeded Entropy, so nothing drawn from that is secret.
func Serve[M any, N Node[M]](start func(*Env) (N, error)) {
	out := os.Stdout
	os.Stdout = os.Stderr
	if err := serve(os.Stdin, out, start); err != nil {
		fmt.Fprintln(os.Stderr, "pyspec:", err)
		os.Exit(1)
	}
}

func serve[M any, N Node[M]](in io.Reader, out io.Writer, start func(*Env) (N, error)) error {
	decoder := json.NewDecoder(in)
	encoder := json.NewEncoder(out)
	if err := encoder.Encode(map[string]any{"protocol": 2, "language": "go"}); err != nil {
		return err
	}
	current := server[M, N]{start: start}
	for {
		var line input
		if err := decoder.Decode(&line); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("the input is not from pyspec's simulator: %w", err)
		}
		// The simulator opens with lines of version 1, since it does not yet know which version the node speaks.
		if line.Type == "" {
			continue
		}
		if err := encoder.Encode(current.step(line)); err != nil {
			return err
		}
	}
}

// A server holds the node that the process runs at the moment.
type server[M any, N Node[M]] struct {
	start    func(*Env) (N, error)
	env      *Env
	node     N
	lastView []byte
}

func (s *server[M, N]) step(line input) (result answer) {
	defer func() {
		if problem := recover(); problem != nil {
			result.Error = fmt.Sprintf("panic: %v\n\n%s", problem, debug.Stack())
		}
		if s.env != nil {
			result.Effects = s.env.effects
			s.env.effects = nil
		}
	}()
	if err := s.handle(line); err != nil {
		return answer{Error: fmt.Sprintf("%s: %v", line.Type, err)}
	}
	state, err := plain.From(s.node.View())
	if err != nil {
		return answer{Error: fmt.Sprintf("view: %v", err)}
	}
	view := plain.JSON(state)
	if bytes.Equal(view, s.lastView) {
		return answer{}
	}
	s.lastView = view
	return answer{View: view}
}

func (s *server[M, N]) handle(line input) (err error) {
	if line.Type == "start" {
		s.env = newEnv(line)
		rand.Reader = s.env.Entropy
		s.lastView = nil
		s.node, err = s.start(s.env)
		return err
	}
	if s.env == nil {
		return errors.New("the node has not been started")
	}
	s.env.now = line.Now
	if line.Body == nil {
		line.Body = json.RawMessage("null")
	}
	switch line.Type {
	case "tick":
		return s.node.Tick()
	case "message":
		var message M
		if err := json.Unmarshal(line.Body, &message); err != nil {
			return fmt.Errorf("cannot decode %s from %s: %w", line.Body, line.From, err)
		}
		return s.node.Receive(line.From, message)
	case "request":
		handler, ok := any(s.node).(RequestHandler)
		if !ok {
			return fmt.Errorf("%T has no method Request(pyspec.Request) error", s.node)
		}
		return handler.Request(Request{ID: line.ID, Body: line.Body})
	}
	return errors.New("this version of the package does not know that type of line")
}
