package simulation

import (
	"fmt"
	"strings"
)

// Fault is a kind of fault. Runs count each kind, to detect one that never happens in a set of
// runs.
type Fault int

// The faults of a single broker, followed by those that need several. faultTable describes them.
const (
	FaultCrash Fault = iota
	FaultStop
	FaultCrashInDisk
	FaultCrashInOpen
	FaultLostAll
	FaultKeptAll
	FaultLostSuffix
	FaultLostPages
	FaultTornPage
	FaultZeroTail
	FaultLostCreate
	FaultLostRename
	FaultWriteError
	FaultSyncError
	FaultDiskFull
	FaultNoRoom
	FaultSlowDisk
	FaultCutConnection
	FaultRetry
	FaultStaleResend
	FaultBitFlip
	FaultZeroPage
	FaultCutFile
	FaultPause
	FaultTickBurst
	FaultClockSkew
	FaultClockJump
	FaultClockAhead
	FaultActorPanic

	FaultLateRequest
	FaultRepeatedMarker
	FaultProducerVanishes
	FaultProducerStalls
	FaultZombieProducer
	FaultResumedCommit

	FaultStoreError
	FaultStoreDown
	FaultStoreHang
	FaultStoreLostResponse
	FaultStoreLate
	FaultStoreDenies
	FaultStoreBitFlip

	FaultSlowFrame
	FaultLostFrame
	FaultDoubledFrame
	FaultOvertakingFrame
	FaultCutFrame
	FaultForeignFrame
	FaultOversizeFrame
	FaultClog
	FaultClogLeader
	FaultLostLink
	FaultCutHalves
	FaultCutAlone
	FaultCutLeader
	FaultCutBridge
	FaultCutOneWay
	FaultBlackout
	FaultRolling
	FaultOversleep
	FaultLateView
	FaultStaleView
	FaultFalseDeath
	FaultFlap
	FaultWipedDisk
	FaultMove
	FaultDrain
	FaultDecommission
	FaultJoin
	FaultUpgrade
	FaultDark
	FaultDegradedDisk
	FaultDegradedLink
	FaultDegradedProcess
	FaultCutLink
	FaultDemotion
	FaultRollback
	FaultRestore
	FaultTornDamage
	FaultDisaster
	faultKinds

	firstOfSeveral = FaultSlowFrame
)

// faultTable has the name and description of each kind.
var faultTable = [faultKinds]struct{ name, meaning string }{
	FaultCrash:       {"crash", "a broker crashes between two simulation steps"},
	FaultStop:        {"stop", "a broker shuts down gracefully and restarts"},
	FaultCrashInDisk: {"crash-in-disk", "a broker crashes during a storage operation"},
	FaultCrashInOpen: {"crash-in-open", "a broker crashes during recovery"},
	FaultLostAll:     {"lost-all", "after a crash, a file loses all its unsynced data"},
	FaultKeptAll:     {"kept-all", "after a crash, a file keeps all its unsynced data"},
	FaultLostSuffix:  {"lost-suffix", "after a crash, a file keeps only its first unsynced pages"},
	FaultLostPages:   {"lost-pages", "after a crash, a file keeps a random subset of its unsynced pages"},
	FaultTornPage:    {"torn-page", "a page is only partly written"},
	FaultZeroTail:    {"zero-tail", "after a crash, a file has its new size, but the new bytes are zeros"},
	FaultLostCreate:  {"lost-create", "a crash loses a newly created file"},
	FaultLostRename:  {"lost-rename", "a crash undoes a file rename or deletion"},
	FaultWriteError: {"write-error", "a file operation (write, create, rename or remove) fails; a write may be " +
		"partly done"},
	FaultSyncError:        {"sync-error", "an fsync fails and the kernel drops the dirty pages"},
	FaultDiskFull:         {"disk-full", "free space falls below the disk reserve for a while"},
	FaultNoRoom:           {"no-room", "a write fails because the disk is completely full"},
	FaultSlowDisk:         {"slow-disk", "a storage operation is slow"},
	FaultCutConnection:    {"cut-connection", "a client connection breaks and loses the data in flight"},
	FaultRetry:            {"retry", "a client retries after a timeout or a broken connection"},
	FaultStaleResend:      {"stale-resend", "a client resends a batch that was already acknowledged"},
	FaultBitFlip:          {"bit-flip", "a bit flips in durable data"},
	FaultZeroPage:         {"zero-page", "a page of durable data is overwritten with zeros"},
	FaultCutFile:          {"cut-file", "a durable file is truncated"},
	FaultPause:            {"pause", "a broker pauses for a while and then resumes"},
	FaultTickBurst:        {"tick-burst", "a broker's timers all fire at once after a pause"},
	FaultClockSkew:        {"clock-skew", "a broker's timers run fast or slow"},
	FaultClockJump:        {"clock-jump", "a broker's clock jumps forward or back"},
	FaultClockAhead:       {"clock-ahead", "a broker's clock jumps far ahead and is soon corrected"},
	FaultActorPanic:       {"actor-panic", "a partition's actor panics"},
	FaultLateRequest:      {"late-request", "transactional requests arrive late, on an abandoned connection"},
	FaultRepeatedMarker:   {"repeated-marker", "a transaction marker is sent again after it was applied"},
	FaultProducerVanishes: {"producer-vanishes", "a producer crashes and leaves its transaction open"},
	FaultProducerStalls:   {"producer-stalls", "a producer pauses mid-transaction, sometimes past the timeout"},
	FaultZombieProducer:   {"zombie-producer", "a producer keeps running after another has taken its transactional id"},
	FaultResumedCommit:    {"resumed-commit", "a restarted producer commits with its saved producer id and epoch"},

	FaultStoreError:        {"store-error", "a request to the object store fails"},
	FaultStoreDown:         {"store-down", "all requests to the object store fail for a while"},
	FaultStoreHang:         {"store-hang", "a request to the object store hangs, and then succeeds or times out"},
	FaultStoreLostResponse: {"store-lost-response", "the object store writes or deletes, but its response is lost"},
	FaultStoreLate:         {"store-late", "the object store writes or deletes long after the request has timed out"},
	FaultStoreDenies:       {"store-denies", "the object store denies deletes for a while"},
	FaultStoreBitFlip:      {"store-bit-flip", "a bit flips in a download from the object store"},

	FaultSlowFrame:       {"slow-frame", "a frame between two brokers is delayed"},
	FaultLostFrame:       {"lost-frame", "a frame is lost while its peer connection stays open"},
	FaultDoubledFrame:    {"doubled-frame", "a frame arrives twice"},
	FaultOvertakingFrame: {"overtaking-frame", "a frame arrives before one that was sent earlier"},
	FaultCutFrame:        {"cut-frame", "a frame arrives truncated"},
	FaultForeignFrame:    {"foreign-frame", "a frame is replaced in transit by one of an unknown format or type"},
	FaultOversizeFrame:   {"oversize-frame", "a frame exceeds the size limit"},
	FaultClog:            {"clog", "peer connections stall and deliver their frames later"},
	FaultClogLeader: {"clog-leader",
		"a leader's peer connections stall, either for a long time or until a new leader is elected"},
	FaultLostLink:  {"lost-link", "the connections between two brokers close and lose the frames in flight"},
	FaultCutHalves: {"cut-halves", "a network partition splits the cluster in two"},
	FaultCutAlone:  {"cut-alone", "a network partition isolates one broker"},
	FaultCutLeader: {"cut-leader", "a network partition isolates a leader"},
	FaultCutBridge: {"cut-bridge", "a network partition splits the cluster in two, but one broker can still reach " +
		"both halves"},
	FaultCutOneWay:    {"cut-one-way", "a network partition lets some brokers send but not receive"},
	FaultBlackout:     {"blackout", "all brokers lose power at once"},
	FaultRolling:      {"rolling-restart", "all brokers restart gracefully, one at a time"},
	FaultOversleep:    {"oversleep", "a leader pauses until a new leader is elected, then resumes"},
	FaultLateView:     {"late-view", "a broker learns of a membership change after a delay"},
	FaultStaleView:    {"stale-view", "a broker's view of the membership stops updating"},
	FaultFalseDeath:   {"false-death", "a broker wrongly considers another broker dead"},
	FaultFlap:         {"flap", "a broker sees another broker go down and up repeatedly"},
	FaultWipedDisk:    {"wiped-disk", "a broker loses its disk and its node ID"},
	FaultMove:         {"move", "a partition is reassigned to other brokers"},
	FaultDrain:        {"drain", "a broker is drained, and later the drain is undone"},
	FaultDecommission: {"decommission", "a broker is decommissioned, either while running or after losing its disk"},
	FaultJoin:         {"join", "a broker with an empty disk joins"},
	FaultUpgrade:      {"upgrade", "a broker is upgraded from the first release to the current version"},
	FaultDark:         {"dark", "a broker stays down or unreachable permanently"},

	FaultDegradedDisk:    {"degraded-disk", "all storage operations of a broker are slow for many seconds"},
	FaultDegradedLink:    {"degraded-link", "all frames to and from a broker are delayed for many seconds"},
	FaultDegradedProcess: {"degraded-process", "a broker gets a fifth of the CPU time for many seconds"},
	FaultCutLink:         {"cut-link", "two brokers cannot reach each other for many seconds, but both reach the others"},
	FaultDemotion:        {"demotion", "the operator demotes a broker, and may promote it later"},

	FaultRollback:   {"rollback", "a broker is restored from a snapshot of its disk"},
	FaultRestore:    {"restore", "all brokers are restored from snapshots of different moments"},
	FaultTornDamage: {"torn-damage", "a replica loses durable entries to damage that looks like a torn write"},
	FaultDisaster:   {"disaster", "brokers, files and disk space are lost, whether or not the cluster can spare them"},
}

// String returns the fault's name.
func (f Fault) String() string { return faultTable[f].name }

// MarshalText writes the fault's name.
func (f Fault) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

// UnmarshalText reads a fault's name.
func (f *Fault) UnmarshalText(text []byte) (err error) {
	*f, err = parseFault(string(text))
	return err
}

// Meaning returns a one-line description.
func (f Fault) Meaning() string { return faultTable[f].meaning }

// Several reports whether the fault needs several brokers.
func (f Fault) Several() bool { return f >= firstOfSeveral }

// transactional reports whether the fault needs transactional clients.
func (f Fault) transactional() bool { return f >= FaultLateRequest && f <= FaultResumedCommit }

// ofStore reports whether the fault needs tiered topics.
func (f Fault) ofStore() bool { return f >= FaultStoreError && f <= FaultStoreBitFlip }

// Faults counts the faults of each kind that happened.
type Faults [faultKinds]int

func (f *Faults) count(kind Fault) { f[kind]++ }

// Add adds the counts of another run.
func (f *Faults) Add(other Faults) {
	for i := range f {
		f[i] += other[i]
	}
}

// Missing lists the kinds that never happened. Kinds that need several brokers are included only if
// several is set.
func (f Faults) Missing(several bool) []Fault {
	var missing []Fault
	for i, n := range f {
		if n == 0 && (several || !Fault(i).Several()) {
			missing = append(missing, Fault(i))
		}
	}
	return missing
}

// String lists every kind with its count.
func (f Faults) String() string {
	var b strings.Builder
	for i, n := range f {
		fmt.Fprintf(&b, "%s%s %d", map[bool]string{true: "  "}[i > 0], Fault(i), n)
	}
	return b.String()
}
