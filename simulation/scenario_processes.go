package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ProcessFault is a fault of one of an application's processes.
type ProcessFault struct {
	Kind    string // crash, stop, isolate, lose-responses or move-partitions
	Process string
	For     time.Duration
	// Effects delays a crash until the process has had that many more effects.
	Effects int `json:",omitempty"`
}

// maxEffects limits ProcessFault.Effects.
const maxEffects = 1000

// processActions describes each action of the form "NAME PROCESS for DURATION".
var processActions = map[string]string{
	"crash":           `kill a process and restart it later; "PROCESS after N effects" aims it between two effects`,
	"stop":            "ask a process to shut down, and restart it DURATION after it has exited",
	"isolate":         "hold back a process's network traffic in both directions",
	"lose-responses":  "let a process's requests take effect, drop the responses, then break its connections",
	"move-partitions": "isolate a consumer until its group reassigns its partitions; it rejoins DURATION later",
}

// CheckProcessName returns an error if a scenario could not refer to a process by this name.
func CheckProcessName(name string) error {
	if found := splitWords(name); len(found) != 1 || found[0] != name || strings.ContainsAny(name, "#,") {
		return fmt.Errorf("invalid process name %q: must be one word without commas, quotation marks or #", name)
	}
	if isBrokerName(strings.ToLower(name)) {
		return fmt.Errorf("invalid process name %q: in a scenario, that name refers to a broker", name)
	}
	return nil
}

func isBrokerName(word string) bool {
	return brokerNumber(word) >= 0 || slices.Contains(brokerRoles, word)
}

// targetsProcess reports whether the action with this name, whose arguments come next, is a process
// fault. Brokers can crash, stop and be isolated too.
func (w *words) targetsProcess(name string) bool {
	if processActions[name] == "" {
		return false
	}
	if _, forBrokers := verbs[canonical(name, verbSynonyms)]; !forBrokers {
		return true
	}
	first, _, _ := strings.Cut(w.peek(), ",")
	return w.scenario.hosted && !isBrokerName(first) && w.outline.aliases[first] == ""
}

// processFault parses the arguments of a process action.
func (w *words) processFault(kind string) (*ProcessFault, error) {
	if !w.scenario.hosted {
		return nil, fmt.Errorf("%s acts on an application's process: run this scenario with `troupe-sim test` or "+
			"`troupe-sim serve`", kind)
	}
	name := w.next()
	effects, usage, err := 0, kind+" PROCESS for DURATION", CheckProcessName(name)
	if err == nil && kind == "crash" && w.word("after") {
		usage = "crash PROCESS after NUMBER effects for DURATION"
		if effects, err = w.number("effects", 1, maxEffects); err == nil && !w.word("effects", "effect") {
			err = errors.New(`missing "effects"`)
		}
	}
	if err == nil {
		err = w.lasting()
	}
	if err == nil && w.lasts == 0 {
		err = errors.New(`missing "for DURATION"`)
	}
	return &ProcessFault{kind, name, w.lasts, effects}, w.finish(usage, err)
}

// action rejects the fault, because a script has no processes. Package stage injects these faults.
func (f *ProcessFault) action(*script) error { return fmt.Errorf("there is no process %q", f.Process) }

// builtInClients returns an error if the scenario cannot use the simulator's own clients.
func (w *words) builtInClients() error {
	if w.scenario.hosted {
		return errors.New("this line needs the built-in clients, which run only with `troupe-sim --scenario`")
	}
	return nil
}
