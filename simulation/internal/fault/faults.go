package fault

import (
	"fmt"
	"strings"
)

// Kind is a kind of fault. Runs count each kind, to detect one that never happens in a set of
// runs.
type Kind int

// The faults of a single broker, followed by those that need several. faultTable describes them.
const (
	Crash Kind = iota
	Stop
	CrashInDisk
	CrashInOpen
	LostAll
	KeptAll
	LostSuffix
	LostPages
	TornPage
	ZeroTail
	LostCreate
	LostRename
	WriteError
	SyncError
	DiskFull
	NoRoom
	SlowDisk
	CutConnection
	Retry
	StaleResend
	BitFlip
	ZeroPage
	CutFile
	Pause
	TickBurst
	ClockSkew
	ClockJump
	ClockAhead
	ActorPanic

	LateRequest
	RepeatedMarker
	ProducerVanishes
	ProducerStalls
	ZombieProducer
	ResumedCommit

	StoreError
	StoreDown
	StoreHang
	StoreLostResponse
	StoreLate
	StoreDenies
	StoreBitFlip

	SlowFrame
	LostFrame
	DoubledFrame
	OvertakingFrame
	CutFrame
	ForeignFrame
	OversizeFrame
	Clog
	ClogLeader
	LostLink
	CutHalves
	CutAlone
	CutLeader
	CutBridge
	CutOneWay
	Blackout
	Rolling
	Oversleep
	LateView
	StaleView
	FalseDeath
	Flap
	WipedDisk
	Move
	Drain
	Decommission
	Join
	Upgrade
	Dark
	DegradedDisk
	DegradedLink
	DegradedProcess
	CutLink
	Demotion
	Rollback
	Restore
	TornDamage
	Disaster
	faultKinds

	firstOfSeveral = SlowFrame
)

// faultTable has the name and description of each kind.
var faultTable = [faultKinds]struct{ name, meaning string }{
	Crash:       {"crash", "a broker crashes between two simulation steps"},
	Stop:        {"stop", "a broker shuts down gracefully and restarts"},
	CrashInDisk: {"crash-in-disk", "a broker crashes during a storage operation"},
	CrashInOpen: {"crash-in-open", "a broker crashes during recovery"},
	LostAll:     {"lost-all", "after a crash, a file loses all its unsynced data"},
	KeptAll:     {"kept-all", "after a crash, a file keeps all its unsynced data"},
	LostSuffix:  {"lost-suffix", "after a crash, a file keeps only its first unsynced pages"},
	LostPages:   {"lost-pages", "after a crash, a file keeps a random subset of its unsynced pages"},
	TornPage:    {"torn-page", "a page is only partly written"},
	ZeroTail:    {"zero-tail", "after a crash, a file has its new size, but the new bytes are zeros"},
	LostCreate:  {"lost-create", "a crash loses a newly created file"},
	LostRename:  {"lost-rename", "a crash undoes a file rename or deletion"},
	WriteError: {"write-error", "a file operation (write, create, rename or remove) fails; a write may be " +
		"partly done"},
	SyncError:        {"sync-error", "an fsync fails and the kernel drops the dirty pages"},
	DiskFull:         {"disk-full", "free space falls below the disk reserve for a while"},
	NoRoom:           {"no-room", "a write fails because the disk is completely full"},
	SlowDisk:         {"slow-disk", "a storage operation is slow"},
	CutConnection:    {"cut-connection", "a client connection breaks and loses the data in flight"},
	Retry:            {"retry", "a client retries after a timeout or a broken connection"},
	StaleResend:      {"stale-resend", "a client resends a batch that was already acknowledged"},
	BitFlip:          {"bit-flip", "a bit flips in durable data"},
	ZeroPage:         {"zero-page", "a page of durable data is overwritten with zeros"},
	CutFile:          {"cut-file", "a durable file is truncated"},
	Pause:            {"pause", "a broker pauses for a while and then resumes"},
	TickBurst:        {"tick-burst", "a broker's timers all fire at once after a pause"},
	ClockSkew:        {"clock-skew", "a broker's timers run fast or slow"},
	ClockJump:        {"clock-jump", "a broker's clock jumps forward or back"},
	ClockAhead:       {"clock-ahead", "a broker's clock jumps far ahead and is soon corrected"},
	ActorPanic:       {"actor-panic", "a partition's actor panics"},
	LateRequest:      {"late-request", "transactional requests arrive late, on an abandoned connection"},
	RepeatedMarker:   {"repeated-marker", "a transaction marker is sent again after it was applied"},
	ProducerVanishes: {"producer-vanishes", "a producer crashes and leaves its transaction open"},
	ProducerStalls:   {"producer-stalls", "a producer pauses mid-transaction, sometimes past the timeout"},
	ZombieProducer:   {"zombie-producer", "a producer keeps running after another has taken its transactional id"},
	ResumedCommit:    {"resumed-commit", "a restarted producer commits with its saved producer id and epoch"},

	StoreError:        {"store-error", "a request to the object store fails"},
	StoreDown:         {"store-down", "all requests to the object store fail for a while"},
	StoreHang:         {"store-hang", "a request to the object store hangs, and then succeeds or times out"},
	StoreLostResponse: {"store-lost-response", "the object store writes or deletes, but its response is lost"},
	StoreLate:         {"store-late", "the object store writes or deletes long after the request has timed out"},
	StoreDenies:       {"store-denies", "the object store denies deletes for a while"},
	StoreBitFlip:      {"store-bit-flip", "a bit flips in a download from the object store"},

	SlowFrame:       {"slow-frame", "a frame between two brokers is delayed"},
	LostFrame:       {"lost-frame", "a frame is lost while its peer connection stays open"},
	DoubledFrame:    {"doubled-frame", "a frame arrives twice"},
	OvertakingFrame: {"overtaking-frame", "a frame arrives before one that was sent earlier"},
	CutFrame:        {"cut-frame", "a frame arrives truncated"},
	ForeignFrame:    {"foreign-frame", "a frame is replaced in transit by one of an unknown format or type"},
	OversizeFrame:   {"oversize-frame", "a frame exceeds the size limit"},
	Clog:            {"clog", "peer connections stall and deliver their frames later"},
	ClogLeader: {"clog-leader",
		"a leader's peer connections stall, either for a long time or until a new leader is elected"},
	LostLink:  {"lost-link", "the connections between two brokers close and lose the frames in flight"},
	CutHalves: {"cut-halves", "a network partition splits the cluster in two"},
	CutAlone:  {"cut-alone", "a network partition isolates one broker"},
	CutLeader: {"cut-leader", "a network partition isolates a leader"},
	CutBridge: {"cut-bridge", "a network partition splits the cluster in two, but one broker can still reach " +
		"both halves"},
	CutOneWay:    {"cut-one-way", "a network partition lets some brokers send but not receive"},
	Blackout:     {"blackout", "all brokers lose power at once"},
	Rolling:      {"rolling-restart", "all brokers restart gracefully, one at a time"},
	Oversleep:    {"oversleep", "a leader pauses until a new leader is elected, then resumes"},
	LateView:     {"late-view", "a broker learns of a membership change after a delay"},
	StaleView:    {"stale-view", "a broker's view of the membership stops updating"},
	FalseDeath:   {"false-death", "a broker wrongly considers another broker dead"},
	Flap:         {"flap", "a broker sees another broker go down and up repeatedly"},
	WipedDisk:    {"wiped-disk", "a broker loses its disk and its node ID"},
	Move:         {"move", "a partition is reassigned to other brokers"},
	Drain:        {"drain", "a broker is drained, and later the drain is undone"},
	Decommission: {"decommission", "a broker is decommissioned, either while running or after losing its disk"},
	Join:         {"join", "a broker with an empty disk joins"},
	Upgrade:      {"upgrade", "a broker is upgraded from the last release to the current version"},
	Dark:         {"dark", "a broker stays down or unreachable permanently"},

	DegradedDisk:    {"degraded-disk", "all storage operations of a broker are slow for many seconds"},
	DegradedLink:    {"degraded-link", "all frames to and from a broker are delayed for many seconds"},
	DegradedProcess: {"degraded-process", "a broker gets a fifth of the CPU time for many seconds"},
	CutLink:         {"cut-link", "two brokers cannot reach each other for many seconds, but both reach the others"},
	Demotion:        {"demotion", "the operator demotes a broker, and may promote it later"},

	Rollback:   {"rollback", "a broker is restored from a snapshot of its disk"},
	Restore:    {"restore", "all brokers are restored from snapshots of different moments"},
	TornDamage: {"torn-damage", "a replica loses durable entries to damage that looks like a torn write"},
	Disaster:   {"disaster", "brokers, files and disk space are lost, whether or not the cluster can spare them"},
}

// String returns the fault's name.
func (f Kind) String() string { return faultTable[f].name }

// MarshalText writes the fault's name.
func (f Kind) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

// UnmarshalText reads a fault's name.
func (f *Kind) UnmarshalText(text []byte) (err error) {
	*f, err = parseFault(string(text))
	return err
}

// Meaning returns a one-line description.
func (f Kind) Meaning() string { return faultTable[f].meaning }

// Several reports whether the fault needs several brokers.
func (f Kind) Several() bool { return f >= firstOfSeveral }

// Faults counts the faults of each kind that happened.
type Faults [faultKinds]int

// Add adds the counts of another run.
func (f *Faults) Add(other Faults) {
	for i := range f {
		f[i] += other[i]
	}
}

// String lists every kind with its count.
func (f Faults) String() string {
	var b strings.Builder
	for i, n := range f {
		fmt.Fprintf(&b, "%s%s %d", map[bool]string{true: "  "}[i > 0], Kind(i), n)
	}
	return b.String()
}
