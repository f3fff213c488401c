package gotest

// releases lists the Go releases whose runtime the edits are known to fit. To add one, compare the
// edited functions with those of a listed release, and run `make sim-examples` with it.
var releases = []string{"go1.27"}

// An edit replaces text that occurs exactly once in a file below GOROOT/src. In replacement, @
// stands for that text.
//
// Edits add no lines, so stack traces still match the installed source. They also leave the export
// data of package runtime as it is, so only its direct importers, and the packages that depend on
// net, are compiled again.
type edit struct{ file, find, replacement string }

var edits = []edit{
	// Hash keys, and everything else that is drawn at startup, are the same in every process.
	{"runtime/rand.go", "globalRand.state.Init(*seed)", "simState.version = simVersion; clear(seed[:]); @"},
	// The seed decides math/rand, map order, the choice among ready cases of a select, and the order
	// of timers that expire together.
	{"runtime/rand.go", "func rand() uint64 {", "@ if simSeeded() { return simDraw(simRandStream()) };"},
	{"runtime/rand.go", "func maps_rand() uint64 {",
		"@ if simSeeded() { return simMix(simState.seed ^ uint64(getg().bubble.now)) };"},
	{"runtime/select.go", "cheaprandn(uint32(norder + 1))", "simPick(simSelect, uint32(norder+1))"},
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = simPick(simTimers, 1<<31)"},
	// It also decides crypto/rand on Linux, beneath the variable Reader, which libraries copy.
	{"runtime/vgetrandom_linux.go", "func vgetrandom(p []byte, flags uint32) (ret int, supported bool) {",
		"@ if simFill(p) { return len(p), true };"},
	// Packages that seed a generator from the clock as they are initialized see the start of virtual time.
	{"runtime/time.go", "func time_runtimeNow() (sec int64, nsec int32, mono int64) {",
		"@ if simInitializing() { return 946684800, 0, nanotime() };"},
	// A loop around a select that is always ready lets other goroutines run.
	{"runtime/select.go", "nsends, nrecvs int, block bool) (int, bool) {", "@ simYield();"},
	// A panic or os.Exit in a simulated process that has crashed ends only its goroutine.
	{"runtime/panic.go", "preprintpanics(&p)",
		"if simSurvives(e) { runningPanicDefers.Add(-1); gp._panic = nil; goexit1() }; @"},
	{"runtime/proc.go", "func os_beforeExit(exitCode int) {", "@ if simSurvives(nil) { Goexit() };"},
	// A goroutine runs until it blocks, and goroutines outside the bubble do not reorder the run queue.
	{"runtime/proc.go", "func retake(now int64) uint32 {", "@ if simState.on { return 0 };"},
	{"runtime/proc.go", "pp.schedtick%61 == 0", "!simState.on && @"},
	{"runtime/proc.go", "func runqput(pp *p, gp *g, next bool) {",
		"@ if simState.on && gp.bubble == nil { next = false };"},
	// A mutex measures starvation in virtual time, and virtual time passes while it is awaited.
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {", "@ if simSeeded() { return getg().bubble.now };"},
	{"runtime/synctest.go", "gp.waitreason.isIdleInSynctest() {\n\t\t\twasRunning",
		"simState.on && gp.waitreason.isMutexWait() || @"},
	{"runtime/synctest.go", "gp.waitreason.isIdleInSynctest() {\n\t\t\tisRunning",
		"simState.on && gp.waitreason.isMutexWait() || @"},
	{additionsFile, "package runtime", `@; import _ "unsafe"`},

	// The simulator can refuse every socket and every name lookup, including those of the C library.
	{"net/sock_posix.go", "s, err := sysSocket(family, sotype, proto)",
		"if err := simSocket(net, laddr, raddr); err != nil { return nil, err }; @"},
	{"net/lookup.go", "resolverFunc := r.lookupIP", "if err := simLookup(host); err != nil { return nil, err }; @"},
	lookupEdit("host string) (addrs []string, err error) {", "host", "nil"),
	lookupEdit("name string) (string, error) {", "name", `""`),
	lookupEdit("name string) (string, []*SRV, error) {", "name", `"", nil`),
	lookupEdit("name string) ([]*MX, error) {", "name", "nil"),
	lookupEdit("name string) ([]*NS, error) {", "name", "nil"),
	lookupEdit("name string) ([]string, error) {", "name", "nil"),
	lookupEdit("addr string) ([]string, error) {", "addr", "nil"),
	{netAdditionsFile, "package net", `@; import _ "unsafe"`},
}

// lookupEdit guards the resolver's method whose signature ends with find. zeros precede its error.
func lookupEdit(find, name, zeros string) edit {
	return edit{"net/lookup_unix.go", find, "@ if err := simLookup(" + name + "); err != nil { return " + zeros + ", err };"}
}

const netAdditionsFile = "net/hook.go"

// netAdditions is appended to netAdditionsFile. simRefuse must match package simulation/internal/overlay.
const netAdditions = `
//go:linkname simRefuse
var simRefuse func(action string) error

func simSocket(network string, local, remote sockaddr) error {
	switch {
	case simRefuse == nil:
		return nil
	case remote != nil:
		return simRefuse("dial " + network + " " + remote.String())
	case local != nil:
		return simRefuse("listen on " + network + " " + local.String())
	}
	return simRefuse("open a socket for " + network)
}

// localhost needs no name server. A dial that follows is refused with its port.
func simLookup(name string) error {
	if simRefuse == nil || name == "localhost" {
		return nil
	}
	return simRefuse("look up " + name)
}
`

// additionsFile is the last file of package runtime in the compiler's order.
const additionsFile = "runtime/write_err.go"

// additions is appended to additionsFile. That position and the linkname directives keep the
// indexes of the runtime's symbols, which are part of its export data. simVersion, simState and simFatal
// must match package simulation/internal/overlay.
const additions = `
const simVersion = 1

// The random streams.
const (
	simApplication = iota
	simSimulator
	simSelect
	simTimers
)

//go:linkname simState
var simState struct {
	version uint64
	on      bool
	seed    uint64
	now     int64
	draws   [4]uint64
}

//go:linkname simSeeded
//go:nosplit
func simSeeded() bool { return simState.on && getg().bubble != nil }

// The simulator runs on the goroutine that synctest.Test starts. It has its own stream, so that
// tracing does not change the application's random numbers.
//
//go:linkname simRandStream
//go:nosplit
func simRandStream() int {
	if gp := getg(); gp.bubble.main != nil && gp.parentGoid == gp.bubble.main.goid {
		return simSimulator
	}
	return simApplication
}

//go:linkname simMix
//go:nosplit
func simMix(x uint64) uint64 {
	for range 3 {
		x = (x ^ x>>31 + 1) * 0x9e3779b97f4a7c15
	}
	return x ^ x>>32
}

// The streams restart at every virtual instant, so that one-time initialization does not shift them.
//
//go:linkname simDraw
//go:nosplit
func simDraw(stream int) uint64 {
	if now := getg().bubble.now; now != simState.now {
		simState.now, simState.draws = now, [4]uint64{}
	}
	simState.draws[stream&3]++
	return simMix(simMix(simState.seed^uint64(simState.now)) + simState.draws[stream&3]<<2 + uint64(stream))
}

//go:linkname simPick
//go:nosplit
func simPick(stream int, n uint32) uint32 {
	if !simSeeded() {
		return cheaprandn(n)
	}
	return uint32(simDraw(stream) % uint64(n))
}

//go:linkname simYield
func simYield() {
	if simSeeded() && simState.now == getg().bubble.now && simState.draws[simSelect] > 10000 {
		Gosched()
	}
}

// The main goroutine is locked to its thread while packages are initialized. Ordinary tests run only in the
// parent process, which keeps the real clock.
//
//go:linkname simInitializing
func simInitializing() bool {
	gp := getg()
	return gp.goid == 1 && gp.m.lockedInt > 0 && gogetenv("TROUPE_SIM_CHILD") != ""
}

//go:linkname simFill
func simFill(p []byte) bool {
	seeded := simSeeded()
	if !seeded && !simInitializing() {
		return false
	}
	for i := range p {
		if seeded {
			p[i] = byte(simDraw(simRandStream()))
		} else {
			simState.seed++ // it is not in use yet
			p[i] = byte(simMix(simState.seed))
		}
	}
	return true
}

//go:linkname simFatal
var simFatal func(reason any) bool

//go:linkname simSurvives
func simSurvives(reason any) bool { return simSeeded() && simFatal != nil && simFatal(reason) }
`
