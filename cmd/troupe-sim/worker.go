package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"troupe/simulation"
)

// worker is a process of this program that runs one seed at a time: raft's randomness is a global variable, so a process has
// room for one simulation. It reads a job a line, and answers with a result a line, both as JSON. It ends with its input, in the middle of
// a job, too: the kernel closes that when the process that asks ends, in whatever way.
type worker struct {
	process *exec.Cmd
	jobs    io.WriteCloser
	results *json.Decoder
}

// workerFlag makes this program such a process. It is no flag for people.
const workerFlag = "worker"

// job is one run, and the processes that answer with its result.
type job struct {
	Seed   uint64
	Length int64 // in ns
	Nodes  int
	Choice simulation.Choice
	// Scenario, if it is set, is the name of what is run instead; Text is what that says.
	Scenario, Text string `json:",omitempty"`
	// RealDisk lets the production wal keep the logs.
	RealDisk     bool
	Compaction   simulation.CompactionMode  `json:",omitempty"`
	Transactions simulation.TransactionMode `json:",omitempty"`
	Queues       simulation.QueueMode       `json:",omitempty"`
	// Study, if it is set, is what is studied instead; Ending belongs to it.
	Study  string
	Ending simulation.Ending
}

// result is what became of a job: one of them.
type result struct {
	Report   *simulation.Report   `json:",omitempty"`
	FailOver *simulation.FailOver `json:",omitempty"`
	// Last: the worker has ended with this job.
	Last bool `json:",omitempty"`
}

func (r *result) hash() string {
	if r.FailOver != nil {
		return r.FailOver.Hash
	}
	return r.Report.Hash
}

// config is what a job that is no study and no scenario runs.
func (j job) config(trace io.Writer) simulation.Config {
	return simulation.Config{
		Seed: j.Seed, Length: time.Duration(j.Length), Nodes: j.Nodes, RealDisk: j.RealDisk, Trace: trace, Choice: j.Choice,
		Compaction: j.Compaction, Transactions: j.Transactions, Queues: j.Queues,
	}
}

// outOfMemory is the result of a job whose process has to end for the memory that it takes.
func (j job) outOfMemory() *result {
	v := simulation.OutOfMemory()
	if j.Study != "" {
		return &result{FailOver: &simulation.FailOver{Seed: j.Seed, Ending: j.Ending, Violation: v}, Last: true}
	}
	return &result{Last: true, Report: &simulation.Report{
		Scenario: j.Scenario, Seed: j.Seed, RealDisk: j.RealDisk, Options: simulation.Options{Nodes: j.Nodes}, Length: time.Duration(j.Length),
		Choice: j.Choice, Compaction: j.Compaction, Transactions: j.Transactions, Queues: j.Queues, Violation: v,
	}}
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

// run has the process do a job, and waits for it.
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

// end ends the process, whatever it does.
func (w *worker) end() {
	w.jobs.Close()
	// One that is not idle works for nobody any more.
	_ = w.process.Process.Kill()
	_ = w.process.Wait()
}

// dismiss ends those processes that were begun.
func dismiss(crew []*worker) {
	for _, w := range crew {
		if w != nil {
			w.end()
		}
	}
}

// work is the other side: it does jobs until there are no more.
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
		stop := simulation.WatchMemory(func() {
			if err := results.Encode(j.outOfMemory()); err != nil {
				fmt.Fprintln(os.Stderr, "troupe-sim: cannot write a result:", err)
			}
			os.Exit(1)
		})
		r, err := j.do(nil)
		stop()
		if err != nil {
			return err
		}
		if err := results.Encode(r); err != nil {
			return fmt.Errorf("cannot write a result: %w", err)
		}
	}
	return nil
}
