package election

import (
	"errors"
	"testing"

	"pyspec/replay"
)

type ask struct {
	Kind string `json:"_"`
	Term int
	From string
}

type vote struct {
	Kind     string `json:"_"`
	Term     int
	From, To string
}

func TestRuns(t *testing.T) {
	replay.Run(t, "testdata/runs", func(t *testing.T, initial replay.Step) replay.Driver {
		voters := map[string]*Voter{}
		asks, votes := map[ask]struct{}{}, map[vote]struct{}{}
		for name, peer := range map[string]string{"Node1": "Node2", "Node2": "Node1"} {
			send := func(to string, m Message) { // only recorded: the run says which messages arrive
				if m.Kind == "ask" {
					asks[ask{"Ask", m.Term, name}] = struct{}{}
				} else {
					votes[vote{"Vote", m.Term, name, to}] = struct{}{}
				}
			}
			voters[name] = &Voter{Name: name, Peers: []string{peer}, Send: send, Save: func(int) error { return nil }}
		}
		deliver := func(kind string) func(replay.Step) error {
			return func(step replay.Step) error {
				var m struct {
					From string
					Term int
				}
				step.Decode("msg", &m)
				return voters[step.String("node")].Receive(m.From, Message{kind, m.Term})
			}
		}
		return replay.Driver{
			Actions: replay.Actions{
				"stand": func(step replay.Step) error {
					voter := voters[step.String("node")]
					if voter.Term == 1 {
						return errors.New("TERMS bounds the model, not the code")
					}
					return voter.Stand()
				},
				"on_Ask":  deliver("ask"),
				"on_Vote": deliver("vote"),
			},
			State: func() any {
				views := map[string]any{}
				for name, voter := range voters {
					views[name] = map[string]any{"term": voter.Term, "votes": voter.Votes}
				}
				return map[string]any{"Node": views, "network.Ask": asks, "network.Vote": votes}
			},
		}
	})
}
