package rig

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"troupe/cmd/troupe/bench"
)

// ResultsDirectory creates the results directory.
func ResultsDirectory(wanted string) (string, error) {
	if wanted == "" {
		return os.MkdirTemp("", "troupe-peers-")
	}
	absolute, err := filepath.Abs(wanted)
	if err != nil {
		return "", err
	}
	return absolute, os.MkdirAll(absolute, 0o755)
}

// DescribeMachine prints and returns the environment, including the fsync latency in a directory.
func DescribeMachine(directory string, out io.Writer) (e bench.Environment, err error) {
	e = bench.Observe(directory)
	if e.Fsync, err = bench.ProbeFsync(directory); err == nil {
		e.Write(out)
	}
	return e, err
}

// WriteJSON writes raw results to a file in a directory.
func WriteJSON(directory, name string, results any) error {
	text, err := json.MarshalIndent(results, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(directory, name), text, 0o644)
}
