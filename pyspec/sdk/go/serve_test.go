package pyspec

import (
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"
)

const startLine = `{"type":"start","now":5000000,"wall":60000000,"node":"n1","nodes":["n1","n2"],"role":null,"seed":7,"files":{}}`

// A probe passes each message to a function of the test.
type probe struct {
	env     *Env
	receive func(p *probe, message int) error
	view    any
}

func (p *probe) Receive(_ string, message int) error { return p.receive(p, message) }
func (p *probe) Tick() error                         { return nil }
func (p *probe) View() any                           { return p.view }

type echo struct{ probe }

func (e *echo) Request(request Request) error {
	var body struct{ Value string }
	err := request.Decode(&body)
	e.env.Reply(request.ID, body.Value)
	return err
}

// converse returns the answers to the lines, without the greeting.
func converse[N Node[int]](t *testing.T, start func(*Env) (N, error), lines ...string) []string {
	t.Helper()
	var out strings.Builder
	if err := serve(strings.NewReader(strings.Join(lines, "\r\n")), &out, start); err != nil {
		t.Fatal(err)
	}
	answers := strings.Split(strings.TrimSpace(out.String()), "\n")
	expect(t, answers[0], `{"language":"go","protocol":2}`)
	return answers[1:]
}

// answerTo returns the answer of a probe to one message.
func answerTo(t *testing.T, body string, receive func(*probe, int) error) string {
	t.Helper()
	start := func(env *Env) (*probe, error) { return &probe{env: env, receive: receive}, nil }
	return converse(t, start, startLine, `{"type":"message","now":5250000,"from":"n2","body":`+body+`}`)[1]
}

func expect[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTheViewIsSentAtEachStartAndWhenItChanges(t *testing.T) {
	start := func(*Env) (*probe, error) {
		count := func(p *probe, n int) error { p.view = map[string]int{"n": n}; return nil }
		return &probe{receive: count, view: map[string]int{"n": 0}}, nil
	}
	version1 := `{"src":"c0","dest":"n1","body":{"type":"init"}}`
	answers := converse(t, start, version1, startLine, `{"type":"tick"}`, startLine, `{"type":"message","body":3}`)
	expect(t, strings.Join(answers, " "), `{"view":{"n":0}} {} {"view":{"n":0}} {"view":{"n":3}}`)
}

func TestEffectsKeepTheirOrderAndTheirZeros(t *testing.T) {
	answer := answerTo(t, "1", func(p *probe, n int) error {
		buffer := []byte("a")
		err := errors.Join(p.env.Disk.Truncate("f", 0), p.env.Disk.WriteAt("f", buffer, 0))
		buffer[0] = 'b'
		p.env.Send(p.env.Peers()[0], n)
		p.env.Reply(0, nil)
		return errors.Join(err, p.env.Disk.Append("f", nil), p.env.Disk.Sync("f"))
	})
	expect(t, answer, `{"effects":[{"op":"truncate","file":"f","size":0},{"op":"write","file":"f","offset":0,"data":"YQ=="},`+
		`{"op":"send","to":"n2","body":1},{"op":"reply","id":0,"body":null},{"op":"write","file":"f","data":""},{"op":"sync","file":"f"}]}`)
}

func TestTheClockIsSimulated(t *testing.T) {
	var now time.Time
	answerTo(t, "1", func(p *probe, _ int) error { now = p.env.Now(); return nil })
	expect(t, now.Format(time.RFC3339Nano), "1970-01-01T00:01:00.25Z")
}

func TestRandomNumbersDependOnlyOnTheSeed(t *testing.T) {
	start := func(env *Env) (*probe, error) {
		entropy := make([]byte, 8)
		_, err := env.Entropy.Read(entropy)
		secret := make([]byte, 8)
		_, _ = rand.Read(secret)
		return &probe{view: []any{env.Rand.Uint64(), entropy, secret}}, err
	}
	answers := converse(t, start, startLine, strings.Replace(startLine, `"seed":7`, `"seed":8`, 1), startLine)
	expect(t, answers[0], answers[2])
	expect(t, answers[0] == answers[1], false)
}

func TestANodeKnowsItsIndex(t *testing.T) {
	start := func(env *Env) (*probe, error) { return &probe{view: env.Index}, nil }
	answers := converse(t, start, startLine, strings.Replace(startLine, `"node":"n1"`, `"node":"n2"`, 1))
	expect(t, strings.Join(answers, " "), `{"view":0} {"view":1}`)
}

func TestARequestIsAnswered(t *testing.T) {
	start := func(env *Env) (*echo, error) { return &echo{probe{env: env}}, nil }
	answers := converse(t, start, startLine, `{"type":"request","id":9,"body":{"value":"x"}}`)
	expect(t, answers[1], `{"effects":[{"op":"reply","id":9,"body":"x"}]}`)
}

func TestFailuresAreReported(t *testing.T) {
	idle := func(*Env) (*probe, error) { return &probe{}, nil }
	broken := func(*Env) (*probe, error) { return nil, errors.New("no start") }
	for want, answer := range map[string]string{
		`"error":"message: refused"`: answerTo(t, "1", func(*probe, int) error { return errors.New("refused") }),
		`"body":1}],"error":"panic: lost`: answerTo(t, "1", func(p *probe, n int) error {
			p.env.Send("n2", n)
			panic("lost")
		}),
		`cannot send a chan int`:      answerTo(t, "1", func(p *probe, _ int) error { p.env.Send("n2", make(chan int)); return nil }),
		`view: a func() is not data`:  answerTo(t, "1", func(p *probe, _ int) error { p.view = func() {}; return nil }),
		`cannot decode \"x\" from n2`: answerTo(t, `"x"`, nil),
		`has no method Request`:       converse(t, idle, startLine, `{"type":"request","id":1}`)[1],
		`has not been started`:        converse(t, idle, `{"type":"tick"}`)[0],
		`does not know that type`:     converse(t, idle, startLine, `{"type":"other"}`)[1],
		`start: no start`:             converse(t, broken, startLine)[0],
	} {
		if !strings.Contains(answer, want) {
			t.Errorf("%s lacks %s", answer, want)
		}
	}
	expect(t, serve(strings.NewReader("hello"), new(strings.Builder), idle) == nil, false)
}
