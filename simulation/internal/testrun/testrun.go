package testrun

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// Version identifies the protocol. Increase it when a field changes its meaning or is removed. The
// fields Request.Version, Request.Results and Result.Version must never change.
const Version = 1

// Variable is the environment variable that holds the Request, as JSON.
const Variable = "TROUPE_SIM_REQUEST"

// A Request makes simtest.Run execute a single run instead of its own loop over seeds.
type Request struct {
	Version int
	// Results is the file to which the process appends its results.
	Results string
	// List makes every call of simtest.Run report a Result with only Test set, and run nothing.
	List bool `json:",omitempty"`
	// Test is the full name of the test to run. Calls of simtest.Run in other tests run nothing.
	Test string `json:",omitempty"`
	Seed uint64
	// Scenario is the text of a scenario file whose faults replace those of the seed. Seed overrides
	// the seed in the file. If Scenario is empty, the seed chooses the faults.
	Scenario string `json:",omitempty"`
	// Trace and HTML are the files for the text trace and the timeline. Both are optional.
	Trace, HTML string `json:",omitempty"`
	// Replay is the command that the timeline shows.
	Replay string `json:",omitempty"`
}

// A Result is the outcome of one call of simtest.Run.
type Result struct {
	Version int
	// Test is the full name of the test, as returned by testing.T.Name.
	Test string
	// Hash covers the whole history of the run.
	Hash string `json:",omitempty"`
	// Simulated is the virtual time that the run took.
	Simulated time.Duration `json:",omitempty"`
	// Scenario is the text of a scenario file with the settings, seed and faults of the run.
	Scenario string `json:",omitempty"`
	// Failure is nil if the run passed.
	Failure *Failure `json:",omitempty"`
	// Warnings describe problems that do not fail the run.
	Warnings []string `json:",omitempty"`
}

// A Failure describes why a run failed.
type Failure struct {
	// Kind is the name of the violated check, such as "lost". Shrinking keeps it the same.
	Kind string
	// Message describes the failure to the user. It can have several lines.
	Message string
	// Invalid reports that the test's settings or the scenario are wrong, so that no other seed and
	// no shrinking can help.
	Invalid bool `json:",omitempty"`
}

// Environment returns the request as an entry for exec.Cmd.Env.
func (r Request) Environment() string {
	r.Version = Version
	text, _ := json.Marshal(r) // cannot fail for these types
	return Variable + "=" + string(text)
}

// Requested returns the request of this process, or nil under plain `go test`. If the request has
// another version, Requested reports this side's version to the command and returns an error.
func Requested() (*Request, error) {
	text := os.Getenv(Variable)
	if text == "" {
		return nil, nil
	}
	r := &Request{}
	// A field of another type does not stop the decoding of Version and Results.
	err := json.Unmarshal([]byte(text), r)
	if r.Version != Version && r.Results != "" {
		return nil, errors.Join(&VersionError{Command: r.Version, Test: Version}, r.Report(Result{}))
	}
	if err != nil {
		return nil, fmt.Errorf("invalid value of %s: %w", Variable, err)
	}
	return r, nil
}

// Report appends a result to the file of results.
func (r *Request) Report(result Result) error {
	result.Version = Version
	f, err := os.OpenFile(r.Results, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(f).Encode(result), f.Close())
}

// ReadResults returns the results in a file, or none if the file does not exist.
func ReadResults(path string) ([]Result, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var results []Result
	for line := range bytes.Lines(text) {
		var r Result
		err := json.Unmarshal(line, &r)
		if r.Version != 0 && r.Version != Version {
			return nil, &VersionError{Command: Version, Test: r.Version}
		} else if err != nil {
			return nil, fmt.Errorf("invalid result in %s: %w", path, err)
		}
		results = append(results, r)
	}
	return results, nil
}

// A VersionError reports that the command and the test binary use different protocol versions.
type VersionError struct{ Command, Test int }

func (e *VersionError) Error() string {
	return fmt.Sprintf("troupe-sim and the test's package simtest come from different versions of Troupe "+
		"(protocols %d and %d); use the troupe-sim of the source that go.mod's replace directive names",
		e.Command, e.Test)
}
