package simtest

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"runtime"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"

	"troupe/simulation/internal/overlay"
	"troupe/simulation/internal/stage"
)

// The names of the failures that concern goroutines.
const (
	checkLeak    = "goroutine-leak"
	checkStopped = "stopped-clock"
)

// causeMutex marks a clock that has stopped only because the runtime lacks the overlay.
const causeMutex = "mutex"

// A goroutine is an entry of a stack dump.
type goroutine struct {
	state  string   // such as "chan receive (durable)"
	bubble string   // the number of its synctest bubble, or ""
	frames []string // a function and its position in each, innermost first
	// process is the name of its process. It is empty for the test function's goroutines, callbacks of
	// AfterFunc, and goroutines with profiler labels of their own.
	process     string
	id, creator string // goroutine numbers
}

func (g goroutine) owner() string { return cmp.Or(g.process, "the test or a callback") }

// labelGoroutines assigns the calling goroutine and its descendants to a process.
func labelGoroutines(process string) {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("process", process)))
}

// processOf returns the process that a goroutine's header names, or "".
func processOf(header string) string {
	m := processLabel.FindStringSubmatch(header)
	if m == nil {
		return ""
	}
	if name, err := strconv.Unquote(m[1]); err == nil {
		return name
	}
	return m[1]
}

// The limits of a report.
const (
	maxStacks = 3
	maxFrames = 12
)

var (
	goroutineHeader = regexp.MustCompile(`^goroutine (\d+) [^\[]*\[([^,\]]+)(?:.*synctest bubble (\d+))?`)
	// processLabel matches the label in a goroutine's header. The runtime quotes its value only where it must.
	processLabel = regexp.MustCompile(`\{process: (.+)\}`)
	// synctestFrame matches the functions in which the bubble's own goroutines wait for its end.
	synctestFrame = regexp.MustCompile(`^testing/synctest\.(Test|testingSynctestTest)\b`)
	// frameNoise matches arguments, addresses and goroutine numbers.
	frameNoise = regexp.MustCompile(`\([^()]*\)$| \+0x.*| fp=0x.*| in goroutine \d+$`)
)

// parseGoroutines parses the output of runtime.Stack, or that of a program that crashed. It omits
// the runtime's frames.
func parseGoroutines(dump string) (all []goroutine) {
	lines := strings.Split(dump, "\n")
	inside := false
	for i, line := range lines {
		if m := goroutineHeader.FindStringSubmatch(line); m != nil {
			all, inside = append(all, goroutine{id: m[1], state: m[2], bubble: m[3], process: processOf(line)}), true
		}
		inside = inside && line != ""
		if !inside || !strings.HasPrefix(line, "\t") {
			continue
		}
		if function := lines[i-1]; !strings.HasPrefix(function, "runtime.") && !strings.HasPrefix(function, "internal/") {
			g := &all[len(all)-1]
			_, g.creator, _ = strings.Cut(function, " in goroutine ") // in the last frame
			g.frames = append(g.frames, frameNoise.ReplaceAllString(function, "")+"\n"+frameNoise.ReplaceAllString(line, ""))
		}
	}
	return all
}

func dumpStacks(all bool) string {
	for size := 1 << 16; ; size *= 4 {
		b := make([]byte, size)
		if n := runtime.Stack(b, all); n < size {
			return string(b[:n])
		}
	}
}

func currentGoroutine() goroutine { return parseGoroutines(dumpStacks(false))[0] }

func allGoroutines() []goroutine { return parseGoroutines(dumpStacks(true)) }

// inBubble returns the goroutines of a bubble, or of any if id is empty, except for those of the
// testing package.
func inBubble(all []goroutine, id string) []goroutine {
	return slices.DeleteFunc(all, func(g goroutine) bool {
		return g.bubble == "" || id != "" && g.bubble != id ||
			len(g.frames) > 0 && synctestFrame.MatchString(g.frames[0])
	})
}

// bubbleGoroutines returns the goroutines of the caller's bubble, except for the caller.
func bubbleGoroutines() []goroutine {
	all := allGoroutines()
	return inBubble(all[1:], all[0].bubble)
}

// describeGoroutines lists distinct stacks.
func describeGoroutines(all []goroutine) string {
	var stacks []string
	counts := map[string]int{}
	for _, g := range all {
		frames := g.frames
		if len(frames) > maxFrames {
			frames = append(frames[:maxFrames-2:maxFrames-2], "...", frames[len(frames)-1])
		}
		stack := fmt.Sprintf("[%s]:\n%s", strings.TrimSuffix(g.state, " (durable)"), strings.Join(frames, "\n"))
		if g.process != "" {
			stack = "of " + g.process + " " + stack
		}
		if counts[stack]++; counts[stack] == 1 {
			stacks = append(stacks, stack)
		}
	}
	var b strings.Builder
	for _, stack := range stacks[:min(len(stacks), maxStacks)] {
		fmt.Fprintf(&b, "\n\n%s %s", count(counts[stack], "goroutine"), stack)
	}
	if more := len(stacks) - maxStacks; more > 0 {
		fmt.Fprintf(&b, "\n\nand %s", count(more, "more stack"))
	}
	return b.String()
}

// leaked returns the failure for goroutines that have outlived the run.
func leaked(left []goroutine) *stage.Failure {
	var owners []string
	for _, g := range left {
		owners = append(owners, g.owner())
	}
	slices.Sort(owners)
	return &stage.Failure{Check: checkLeak, Message: fmt.Sprintf(
		"%s of %s had not ended %v after the run\nEvery goroutine must end once its process's context is canceled, and "+
			"every client must be closed.\nClose what processes share with Sim.Cleanup. "+
			"If the leak is in a library, call Allow(%q) on the Sim.%s",
		count(len(left), "goroutine"), strings.Join(slices.Compact(owners), ", "), exitLimit, checkLeak,
		describeGoroutines(left))}
}

// blockedTest returns the failure for a test function that waits for something that never happens.
func blockedTest(all []goroutine) *stage.Failure {
	all = slices.DeleteFunc(all, func(g goroutine) bool {
		return !slices.ContainsFunc(g.frames, func(f string) bool { return strings.Contains(f, "simtest.(*Sim).runTest\n") })
	})
	return stage.Failed(stage.CheckTest, fmt.Sprintf(
		"the test function was blocked for %v of virtual time; to wait that long, use Sim.Sleep%s",
		maxBlocked, describeGoroutines(all)))
}

// stoppedClock returns the failure for a bubble whose clock does not move.
func stoppedClock(all []goroutine) *stage.Failure {
	mutex := func(g goroutine) bool { return strings.Contains(g.state, "Mutex") }
	all = slices.DeleteFunc(all, func(g goroutine) bool {
		return strings.Contains(g.state, "(durable)") || mutex(g) && overlay.Active()
	})
	waiting := func(states ...string) bool {
		return slices.ContainsFunc(all, func(g goroutine) bool {
			return slices.ContainsFunc(states, func(s string) bool { return strings.HasPrefix(g.state, s) })
		})
	}
	cause := ""
	advice := "A goroutine runs without blocking. Make loops end when the context is canceled, and let them sleep\n" +
		"after an error. If the work is only slow, raise TROUPE_SIM_STALL (--stall)."
	switch {
	case waiting("IO wait", "syscall"):
		advice = "A goroutine waits for a real socket, file or program. Give every client Process.Dial as its dial\n" +
			"function, give servers Process.Listen, and keep databases in memory."
	case waiting("chan ", "select", "sync.WaitGroup"):
		advice = "A goroutine waits for a channel, context or WaitGroup from outside the test function. Create it\n" +
			"inside, and use Process.Context instead of t.Context."
	case slices.ContainsFunc(all, mutex):
		cause = causeMutex
		advice = "A goroutine waits for a mutex, which stops the clock under plain `go test`. Run the test with\n" +
			"`troupe-sim test`. For franz-go, `go test -tags synctests` also works."
	}
	return &stage.Failure{
		Check: checkStopped, Cause: cause, Message: "virtual time has stopped\n" + advice + describeGoroutines(all),
	}
}

// count returns a number and a noun in the matching form.
func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
