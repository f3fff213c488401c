package simtest

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"sync"
	"syscall"
	"testing"

	"troupe/simulation"
	"troupe/simulation/internal/stage"
	"troupe/simulation/timeline"
)

// Each run of Run has its own process, because clients keep global state that belongs to one bubble,
// and because only a process can be stopped whatever its goroutines do. The parent starts the test
// binary again with childVariable set, and writes a request to its standard input. The child runs the
// same test up to the same call of Run, and writes lines to the pipe replyDescriptor: a reply, or an
// empty line to show that its clock is moving.
const (
	childVariable   = variablePrefix + "CHILD"
	replyDescriptor = 3
)

// A request describes one run.
type request struct {
	Test     string // the test's full name
	Call     int    // which call of Run in that test, from 1
	Scenario string // with the seed
	Scripted bool   // see stage.Config
	Trace    bool   // print the events
	Events   bool   // return the events even if the run passes
}

// A reply has either the scenario so far or the outcome.
type reply struct {
	Scenario string   `json:",omitempty"`
	Outcome  *outcome `json:",omitempty"`
}

// isChild is set in a child process. The variable is removed, so that programs which the test starts
// do not inherit it.
var isChild = os.Getenv(childVariable) != "" && os.Unsetenv(childVariable) == nil

// childRequest returns the request of a child process.
var childRequest = sync.OnceValues(func() (r request, err error) {
	syscall.CloseOnExec(replyDescriptor)
	if err := json.NewDecoder(os.Stdin).Decode(&r); err != nil {
		return r, fmt.Errorf("%s is set, but there is no request: %w", childVariable, err)
	}
	return r, nil
})

// serveParent executes the request if it is for this call of Run. It then ends the test, because the
// code after Run belongs to the parent.
func serveParent(t *testing.T, call int, test func(*Sim) error) {
	r, err := childRequest()
	if err != nil {
		t.Fatal(err)
	}
	if r.Test != t.Name() || r.Call != call {
		return
	}
	runtime.GOMAXPROCS(1) // a run has little to do in parallel, and waking other threads is slow
	pipe := os.NewFile(replyDescriptor, "replies")
	send := func(line []byte) {
		if _, err := pipe.Write(append(line, '\n')); err != nil {
			os.Exit(1) // the parent is gone
		}
	}
	respond := func(r reply) {
		line, _ := json.Marshal(r) // cannot fail for these types
		send(line)
	}
	respond(reply{Outcome: r.execute(t, test, stage.Config{
		Progress: func() { send(nil) },
		Planned:  func(s *simulation.Scenario) { respond(reply{Scenario: s.String()}) },
	})})
	t.SkipNow()
}

// execute runs the request in this process, with the callbacks of c. It always records events, because
// a failure may not happen again.
func (r request) execute(t *testing.T, test func(*Sim) error, c stage.Config) *outcome {
	scenario, err := simulation.ParseHostedScenario("scenario", r.Scenario)
	if err != nil {
		return invalid(err)
	}
	recording := timeline.Options{Keep: true}
	if r.Trace {
		recording.Text = os.Stdout
	}
	c.Scenario, c.Scripted, c.Recorder = scenario, r.Scripted, timeline.NewRecorder(recording)
	o := (&bubble{config: c, test: test}).watch(t, 0)
	if o.Failure != nil || o.Idle != nil || r.Events {
		o.Events, o.Dropped = c.Recorder.Events(), c.Recorder.Notice()
	}
	return o
}
