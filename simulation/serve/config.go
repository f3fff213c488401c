package serve

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os/exec"
	"slices"
	"strings"
	"time"

	"troupe/simulation"
	"troupe/simulation/internal/appcheck"
	"troupe/simulation/timeline"
)

// The environment variables that a command receives.
const (
	// BootstrapVariable holds the addresses of the brokers, separated by commas.
	BootstrapVariable = "KAFKA_BOOTSTRAP_SERVERS"
	// ProcessVariable holds the name of the process, which stays the same across restarts.
	ProcessVariable = "TROUPE_SIM_PROCESS"
)

const (
	// MaxCommands limits Config.Commands.
	MaxCommands = 64
	// MaxTime limits Config.Faults and Config.Timeout.
	MaxTime = 2 * time.Hour
	// externalName is the process that stands for all clients if there are no commands.
	externalName = "clients"
	// reportSlack is how long a line may take through a filter such as tee.
	reportSlack = 100 * time.Millisecond
)

// ErrInvalid is wrapped by the errors for an invalid Config.
var ErrInvalid = errors.New("invalid configuration")

// Config describes a run.
type Config struct {
	// Scenario comes from simulation.ParseHostedScenario. If it has no steps, its seed draws them.
	Scenario *simulation.Scenario
	// Faults is how long faults are injected, from the first connection on.
	Faults time.Duration
	// Timeout limits each wait: for the first connection of a command, and after the faults for the
	// jobs to finish and for the groups to catch up.
	Timeout time.Duration
	// Port is the first of consecutive ports, one for each broker and command. With 0, the system
	// chooses free ones.
	Port int
	// Commands are the programs to run. Without any, Run waits for clients that are started elsewhere,
	// and treats them as one process named "clients".
	Commands []Command

	// ExactlyOnce makes duplicates fail the run. The checks named in Forbid fail it on any finding, and
	// those in Allow on none.
	ExactlyOnce   bool
	Forbid, Allow []string

	// Recorder receives the events of the run. It may be nil.
	Recorder *timeline.Recorder
	// Output receives the commands' output other than reports, in whole lines that start with the
	// process's name. It must be safe for concurrent use.
	Output io.Writer
	// Listening is called with the bootstrap address of each process, before that starts.
	Listening func(process, bootstrap string)
}

// A Command is a program that Run starts.
type Command struct {
	// Name identifies the process in scenarios, output and timelines.
	Name string
	// Args are the program and its arguments. No shell interprets them.
	Args []string
	// Job marks a command that runs once, and must exit with status 0. The seed draws only network
	// faults for it. Any other command is also killed and stopped, and is restarted unless it exits by itself
	// with status 0.
	Job bool
}

// invalidError is an error that matches ErrInvalid without repeating its text.
type invalidError struct{ error }

// Is reports whether target is ErrInvalid.
func (invalidError) Is(target error) bool { return target == ErrInvalid }

// validate returns the rules of the checks, or an error if the run cannot start.
func (c *Config) validate() (appcheck.Rules, error) {
	switch {
	case c.Faults < 0 || c.Faults > MaxTime:
		return appcheck.Rules{}, fmt.Errorf("invalid duration of faults %v: must be from 0s to %v", c.Faults, MaxTime)
	case c.Timeout <= 0 || c.Timeout > MaxTime:
		return appcheck.Rules{}, fmt.Errorf("invalid timeout %v: must be above 0s and at most %v", c.Timeout, MaxTime)
	case c.Port < 0 || c.Port > math.MaxUint16:
		return appcheck.Rules{}, fmt.Errorf("invalid port %d: must be from 0 to %d", c.Port, math.MaxUint16)
	case len(c.Commands) > MaxCommands:
		return appcheck.Rules{}, fmt.Errorf("cannot run %d commands: the limit is %d", len(c.Commands), MaxCommands)
	}
	if err := c.validateCommands(); err != nil {
		return appcheck.Rules{}, err
	}
	if err := c.validateSteps(); err != nil {
		return appcheck.Rules{}, err
	}
	return c.rules()
}

// names returns the names of the processes.
func (c *Config) names() (names []string) {
	if len(c.Commands) == 0 {
		return []string{externalName}
	}
	for _, command := range c.Commands {
		names = append(names, command.Name)
	}
	return names
}

func (c *Config) validateCommands() error {
	for i, command := range c.Commands {
		if err := simulation.CheckProcessName(command.Name); err != nil {
			return err
		}
		if slices.Contains(c.names()[:i], command.Name) {
			return fmt.Errorf("two commands are named %q; give each its own name", command.Name)
		}
		if len(command.Args) == 0 {
			return fmt.Errorf("%s has no command", command.Name)
		}
		if err := findProgram(command.Args[0]); err != nil {
			return err
		}
	}
	return nil
}

func findProgram(name string) error {
	_, err := exec.LookPath(name)
	switch {
	case err == nil:
		return nil
	case strings.ContainsAny(name, " |;<>$"):
		return fmt.Errorf("cannot run %q: no such program; pass its arguments separately, or use sh -c 'SCRIPT'", name)
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, exec.ErrDot):
		return fmt.Errorf("cannot run %q: not found in $PATH; start the name with ./ for a file in this directory", name)
	}
	return fmt.Errorf("cannot run %q: %w", name, errors.Unwrap(err))
}

// validateSteps rejects the steps that would otherwise fail the run only when their time has come.
func (c *Config) validateSteps() error {
	for _, step := range c.Scenario.Steps() {
		at := fmt.Sprintf("%s:%d", c.Scenario.Name, step.Line)
		switch fault := step.Process; {
		case step.At > c.Faults:
			return fmt.Errorf("%s: the line's time is %v, but faults end after %v", at, step.At, c.Faults)
		case fault == nil:
		case !slices.Contains(c.names(), fault.Process):
			return fmt.Errorf("%s: unknown process %q; the processes are: %s", at, fault.Process, strings.Join(c.names(), ", "))
		case len(c.Commands) == 0 && (fault.Kind == "crash" || fault.Kind == "stop"):
			return fmt.Errorf("%s: only a command that troupe-sim has started can %s", at, fault.Kind)
		}
	}
	return nil
}

func (c *Config) rules() (appcheck.Rules, error) {
	forbid, forbidErr := parseKinds(c.Forbid)
	allow, allowErr := parseKinds(c.Allow)
	if err := errors.Join(forbidErr, allowErr); err != nil {
		return appcheck.Rules{}, err
	}
	for _, kind := range forbid {
		if slices.Contains(allow, kind) {
			return appcheck.Rules{}, fmt.Errorf("the check %s is both forbidden and allowed", kind)
		}
	}
	// The crash of a client that runs elsewhere cannot be seen here.
	if len(c.Commands) == 0 && !slices.Contains(forbid, appcheck.TransactionLeftOpen) {
		allow = append(allow, appcheck.TransactionLeftOpen)
	}
	return appcheck.Rules{ExactlyOnce: c.ExactlyOnce, Forbid: forbid, Allow: allow, Slack: reportSlack}, nil
}

func parseKinds(names []string) (kinds []appcheck.Kind, err error) {
	for _, name := range names {
		kind, err := appcheck.ParseKind(name)
		if err != nil {
			return nil, err
		}
		kinds = append(kinds, kind)
	}
	return kinds, nil
}

// Checks returns the names that Config.Forbid and Config.Allow accept.
func Checks() (names []string) {
	for _, kind := range appcheck.Kinds {
		names = append(names, string(kind))
	}
	return names
}
