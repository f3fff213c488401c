package simulation

import (
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/internal/network"
)

// These released names are defined in internal packages. To read the fields and methods of a type,
// pass its definition to go doc, as in `go doc ./simulation/internal/fault Selection`.

// Fault is a kind of fault. Its methods are String, Meaning, Several, MarshalText and UnmarshalText.
type Fault = fault.Kind

// The faults of a single broker, followed by those that need several. Fault.Meaning describes them.
const (
	FaultCrash             = fault.Crash
	FaultStop              = fault.Stop
	FaultCrashInDisk       = fault.CrashInDisk
	FaultCrashInOpen       = fault.CrashInOpen
	FaultLostAll           = fault.LostAll
	FaultKeptAll           = fault.KeptAll
	FaultLostSuffix        = fault.LostSuffix
	FaultLostPages         = fault.LostPages
	FaultTornPage          = fault.TornPage
	FaultZeroTail          = fault.ZeroTail
	FaultLostCreate        = fault.LostCreate
	FaultLostRename        = fault.LostRename
	FaultWriteError        = fault.WriteError
	FaultSyncError         = fault.SyncError
	FaultDiskFull          = fault.DiskFull
	FaultNoRoom            = fault.NoRoom
	FaultSlowDisk          = fault.SlowDisk
	FaultCutConnection     = fault.CutConnection
	FaultRetry             = fault.Retry
	FaultStaleResend       = fault.StaleResend
	FaultBitFlip           = fault.BitFlip
	FaultZeroPage          = fault.ZeroPage
	FaultCutFile           = fault.CutFile
	FaultPause             = fault.Pause
	FaultTickBurst         = fault.TickBurst
	FaultClockSkew         = fault.ClockSkew
	FaultClockJump         = fault.ClockJump
	FaultClockAhead        = fault.ClockAhead
	FaultActorPanic        = fault.ActorPanic
	FaultLateRequest       = fault.LateRequest
	FaultRepeatedMarker    = fault.RepeatedMarker
	FaultProducerVanishes  = fault.ProducerVanishes
	FaultProducerStalls    = fault.ProducerStalls
	FaultZombieProducer    = fault.ZombieProducer
	FaultResumedCommit     = fault.ResumedCommit
	FaultStoreError        = fault.StoreError
	FaultStoreDown         = fault.StoreDown
	FaultStoreHang         = fault.StoreHang
	FaultStoreLostResponse = fault.StoreLostResponse
	FaultStoreLate         = fault.StoreLate
	FaultStoreDenies       = fault.StoreDenies
	FaultStoreBitFlip      = fault.StoreBitFlip
	FaultSlowFrame         = fault.SlowFrame
	FaultLostFrame         = fault.LostFrame
	FaultDoubledFrame      = fault.DoubledFrame
	FaultOvertakingFrame   = fault.OvertakingFrame
	FaultCutFrame          = fault.CutFrame
	FaultForeignFrame      = fault.ForeignFrame
	FaultOversizeFrame     = fault.OversizeFrame
	FaultClog              = fault.Clog
	FaultClogLeader        = fault.ClogLeader
	FaultLostLink          = fault.LostLink
	FaultCutHalves         = fault.CutHalves
	FaultCutAlone          = fault.CutAlone
	FaultCutLeader         = fault.CutLeader
	FaultCutBridge         = fault.CutBridge
	FaultCutOneWay         = fault.CutOneWay
	FaultBlackout          = fault.Blackout
	FaultRolling           = fault.Rolling
	FaultOversleep         = fault.Oversleep
	FaultLateView          = fault.LateView
	FaultStaleView         = fault.StaleView
	FaultFalseDeath        = fault.FalseDeath
	FaultFlap              = fault.Flap
	FaultWipedDisk         = fault.WipedDisk
	FaultMove              = fault.Move
	FaultDrain             = fault.Drain
	FaultDecommission      = fault.Decommission
	FaultJoin              = fault.Join
	FaultUpgrade           = fault.Upgrade
	FaultDark              = fault.Dark
	FaultDegradedDisk      = fault.DegradedDisk
	FaultDegradedLink      = fault.DegradedLink
	FaultDegradedProcess   = fault.DegradedProcess
	FaultCutLink           = fault.CutLink
	FaultDemotion          = fault.Demotion
	FaultRollback          = fault.Rollback
	FaultRestore           = fault.Restore
	FaultTornDamage        = fault.TornDamage
	FaultDisaster          = fault.Disaster
)

// Faults counts the faults of each kind that happened. Its methods are Add, Missing and String.
type Faults = fault.Faults

// FaultSet is a set of enabled fault kinds. The zero value enables all of them. Its methods are Has,
// String, MarshalText and UnmarshalText.
type FaultSet = fault.Set

// Selection selects numbered events by name: "crash:1,lost-frame:3-5" is the first crash and three
// lost frames. The nil Selection selects everything, and an empty one nothing.
type Selection = fault.Selection

// Span is an inclusive range of numbers from First to Last, counted from 1.
type Span = fault.Span

// Choice selects which faults and operations of a seed are enabled: kinds with Faults, and single ones
// with Only and Operations. The zero value enables all.
type Choice = fault.Choice

// Strike is one injected fault, with the fields Fault, Number, At and Where.
type Strike = fault.Strike

// ErrUnknownFault is returned for a name that is not a fault kind.
var ErrUnknownFault = fault.ErrUnknownFault

// ErrSelection is wrapped by the error for an invalid selection.
var ErrSelection = fault.ErrSelection

// AllFaults lists every kind.
func AllFaults() []Fault { return fault.AllFaults() }

// ParseFaults parses "all", "none" or a comma-separated list of names. Naming a kind also enables
// the kind that causes it.
func ParseFaults(text string) (FaultSet, error) { return fault.ParseFaults(text) }

// ParseSelection parses the format of Selection.String.
func ParseSelection(text string) (Selection, error) { return fault.ParseSelection(text) }

// ParseStrikes parses a selection of faults.
func ParseStrikes(text string) (Selection, error) { return fault.ParseStrikes(text) }

// Weather holds the network's fault rates for a run: Latency, Slowest, Slow, Lost, Doubled, Overtakes,
// Broken, CutEvery, ClogEvery and LoseEvery.
type Weather = network.Weather

// Streams derives named, independent random streams from one seed, with its methods Named and Reader.
type Streams = engine.Streams

// Dispatcher is a protoactor Dispatcher that runs the mailboxes of one broker instance on the scheduler.
type Dispatcher = engine.Dispatcher

// Mailbox is a protoactor mailbox that takes one message per step.
type Mailbox = engine.Mailbox

// Disk is the in-memory twin of wal.Directory. It implements actors.Disk.
type Disk = disk.Disk

// Twin is the in-memory twin of wal.Log. It implements partitions.Log.
type Twin = disk.Twin

// RealDisk stores the logs of one broker instance in the wal.Directory that it embeds, over real files.
type RealDisk = disk.RealDisk

// Device gives one broker instance access to its files. Each operation may fail or crash the broker.
type Device = disk.Device
