package simulation

import "troupe/simulation/internal/fault"

// troupe-sim reaches package fault through these names.

// Fault is a kind of fault.
type Fault = fault.Kind

// FaultBitFlip flips a bit of a stored file.
const FaultBitFlip = fault.BitFlip

// Faults counts the faults of each kind that happened.
type Faults = fault.Faults

// Strike is one injected fault.
type Strike = fault.Strike

// AllFaults lists every kind.
func AllFaults() []Fault { return fault.AllFaults() }

// ParseFaults parses "all", "none" or a comma-separated list of names. Naming a kind also enables
// the kind that causes it.
func ParseFaults(text string) (fault.Set, error) { return fault.ParseFaults(text) }

// ParseSelection parses the format of fault.Selection.String.
func ParseSelection(text string) (fault.Selection, error) { return fault.ParseSelection(text) }

// ParseStrikes parses a selection of faults.
func ParseStrikes(text string) (fault.Selection, error) { return fault.ParseStrikes(text) }
