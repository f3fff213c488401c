package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"

	"troupe/simulation"
	"troupe/simulation/timeline"
)

// worker is a child process that runs one seed at a time, because raft's randomness is a global
// variable. It reads one job per line and writes one result per line, both as JSON. It exits when
// its input is closed, even during a job. The kernel closes the input however the parent exits.
type worker struct {
	process *exec.Cmd
	jobs    io.WriteCloser
	results *json.Decoder
}

// workerFlag is the hidden flag that makes this program a worker.
const workerFlag = "worker"

// job describes one run for a worker.
type job struct {
	simulation.Config // without Trace and Recorder
	// Scenario, if set, is the name of a scenario to run instead, and Text is its contents.
	Scenario, Text string `json:",omitempty"`
	// Study, if set, is the study to run instead, with the given Ending.
	Study  string
	Ending simulation.Ending
}

// result is the result of a job: either a Report or a FailOver.
type result struct {
	Report   *simulation.Report   `json:",omitempty"`
	FailOver *simulation.FailOver `json:",omitempty"`
	// Memory is the peak in bytes. It is not part of the report, which is the same in every run.
	Memory int64 `json:",omitempty"`
	// Last is set if the worker exits after this job.
	Last bool `json:",omitempty"`
}

func (r *result) hash() string {
	if r.FailOver != nil {
		return r.FailOver.Hash
	}
	return r.Report.Hash
}

// config returns the configuration of a job that is neither a study nor a scenario.
func (j job) config(recorder *timeline.Recorder) simulation.Config {
	j.Recorder = recorder
	return j.Config
}

// outOfMemory returns the result of a job whose process must exit because it uses too much memory.
func (j job) outOfMemory() *result {
	v := simulation.OutOfMemory()
	if j.Study != "" {
		return &result{FailOver: &simulation.FailOver{Seed: j.Seed, Ending: j.Ending, Violation: v}, Last: true}
	}
	r := simulation.NewReport(j.Config)
	r.Scenario, r.Violation = j.Scenario, v
	return &result{Last: true, Memory: simulation.MaxRunBytes, Report: r}
}

func newWorker() (*worker, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("cannot find this executable to start workers: %w", err)
	}
	w := &worker{process: exec.Command(self, "--"+workerFlag)}
	w.process.Stderr = os.Stderr
	if w.jobs, err = w.process.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := w.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	w.results = json.NewDecoder(out)
	if err := w.process.Start(); err != nil {
		return nil, fmt.Errorf("cannot start a worker process: %w", err)
	}
	return w, nil
}

// run sends the worker a job and waits for its result.
func (w *worker) run(j job) (*result, error) {
	if err := json.NewEncoder(w.jobs).Encode(j); err != nil {
		return nil, fmt.Errorf("seed %d: the worker process died: %w", j.Seed, err)
	}
	r := &result{}
	if err := w.results.Decode(r); err != nil {
		return nil, fmt.Errorf("seed %d: the worker process died: %w", j.Seed, err)
	}
	return r, nil
}

// end kills the worker and waits for it.
func (w *worker) end() {
	w.jobs.Close()
	// If it is still busy, its result is no longer needed.
	_ = w.process.Process.Kill()
	_ = w.process.Wait()
}

// stopWorkers ends the workers that were started.
func stopWorkers(workers []*worker) {
	for _, w := range workers {
		if w != nil {
			w.end()
		}
	}
}

// work is the worker's main loop. It runs jobs until its input ends.
func work(in io.Reader, out io.Writer) error {
	jobs, results := make(chan job), json.NewEncoder(out)
	go func() {
		for input := json.NewDecoder(bufio.NewReader(in)); ; {
			var j job
			switch err := input.Decode(&j); err {
			case nil:
				jobs <- j
			case io.EOF:
				os.Exit(0)
			default:
				fmt.Fprintln(os.Stderr, "troupe-sim: cannot read a job:", err)
				os.Exit(1)
			}
		}
	}()
	for j := range jobs {
		r, err := j.doWithinLimit(nil, func() {
			if err := results.Encode(j.outOfMemory()); err != nil {
				fmt.Fprintln(os.Stderr, "troupe-sim: cannot write a result:", err)
			}
			os.Exit(1)
		})
		if err != nil {
			return err
		}
		if err := results.Encode(r); err != nil {
			return fmt.Errorf("cannot write a result: %w", err)
		}
	}
	return nil
}
