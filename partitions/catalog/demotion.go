package catalog

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// AutoDemotionEnable is the cluster setting that lets the cluster demote a slow broker.
const AutoDemotionEnable = "auto.demotion.enable"

var demotionSetting = Setting{
	Name: AutoDemotionEnable, Type: TypeBoolean, Unit: "boolean", Range: "true or false", Default: "true",
	Description: "move leadership away from a broker that is much slower than its peers", since: Demotions,
}

// DemotesSlowBrokers reports whether automatic demotion is available and turned on.
func (s *State) DemotesSlowBrokers() bool {
	return s.Level >= Demotions && s.ClusterSettings[AutoDemotionEnable] != "false"
}

// Demotion records whether a broker should not lead. Causes that each broker sees for itself, such as
// a full disk, are not in the catalog.
type Demotion struct {
	// Cause is NotDemoted, DemotedByOperator or, for at most one broker, DemotedSlow.
	Cause    partitions.DemotionCause
	Since    id.Timestamp // 0 if it is not demoted
	Evidence Slowness     // zero unless Cause is DemotedSlow
	// Strikes is that of the broker's last MarkSlow, and SlowUntil is when that demotion ended.
	Strikes   uint8
	SlowUntil id.Timestamp
}

// Slowness compares a broker with a typical peer, in microseconds. Both write times are 0 if either
// is unknown.
type Slowness struct {
	RoundTrip, PeerRoundTrip uint32
	Write, PeerWrite         uint32
}

// String describes the measurements as a clause about the broker.
func (s Slowness) String() string {
	text := fmt.Sprintf("a round trip to it took %.1f ms (other brokers: %.1f ms)",
		float64(s.RoundTrip)/1000, float64(s.PeerRoundTrip)/1000)
	if s.Write > 0 {
		text += fmt.Sprintf(", and a write to its disk %.1f ms (other brokers: %.1f ms)",
			float64(s.Write)/1000, float64(s.PeerWrite)/1000)
	}
	return text
}

// SlowBroker returns the broker that is demoted for slowness, or 0.
func (s *State) SlowBroker() id.Node {
	for n, node := range s.Nodes { // any order: there is at most one
		if node.Demotion.Cause == partitions.DemotedSlow {
			return n
		}
	}
	return 0
}

// Demote is the operator's command that a broker should not lead. With On false it ends the broker's
// demotion, also one for slowness. Repeating it changes nothing.
type Demote struct {
	Node id.Node
	On   bool
	At   id.Timestamp
}

func (c Demote) apply(next *State) (Result, error) {
	node, err := next.known(c.Node)
	if err != nil {
		return Result{}, err
	}
	mayLead := func(n id.Node) bool {
		other := next.Nodes[n]
		return n != c.Node && other.State != Gone && other.Demotion.Cause != partitions.DemotedByOperator
	}
	switch {
	case !c.On:
		next.endDemotion(c.Node, c.At)
	case node.Demotion.Cause == partitions.DemotedByOperator:
	case !slices.ContainsFunc(next.NodeIDs(), mayLead): // all would be equal, and so all would lead again
		return Result{}, fmt.Errorf("broker %v is the only broker that is not demoted; promote or start another "+
			"one first: %w", c.Node, ErrNodeInUse)
	default:
		d := next.endDemotion(c.Node, c.At)
		d.Cause, d.Since = partitions.DemotedByOperator, c.At
	}
	return Result{}, nil
}

// MarkSlow is the command that demotes a broker for slowness, in place of any other.
type MarkSlow struct {
	Node     id.Node // 0: no broker is slow
	At       id.Timestamp
	Evidence Slowness
	Strikes  uint8 // the cluster's recent demotions for slowness, including this one
}

func (c MarkSlow) apply(next *State) (Result, error) {
	if slow := next.SlowBroker(); slow != 0 && slow != c.Node {
		next.endDemotion(slow, c.At)
	}
	if c.Node == 0 {
		return Result{}, nil
	}
	node, err := next.known(c.Node)
	if err != nil {
		return Result{}, err
	}
	if !next.DemotesSlowBrokers() || node.Demotion.Cause != partitions.NotDemoted {
		return Result{}, fmt.Errorf("broker %v is already demoted, or %s is false: %w",
			c.Node, AutoDemotionEnable, ErrInvalidCommand)
	}
	now := *node
	now.Demotion = Demotion{Cause: partitions.DemotedSlow, Since: c.At, Evidence: c.Evidence, Strikes: c.Strikes}
	next.Nodes[c.Node] = &now
	return Result{}, nil
}

// endDemotion replaces a node with a copy that is not demoted, and returns the copy's record.
func (s *State) endDemotion(n id.Node, at id.Timestamp) *Demotion {
	now := *s.Nodes[n]
	d := &now.Demotion
	if d.Cause == partitions.DemotedSlow {
		d.SlowUntil = at
	}
	*d = Demotion{Strikes: d.Strikes, SlowUntil: d.SlowUntil}
	s.Nodes[n] = &now
	return d
}

func (Demote) kind() commandKind   { return kindDemote }
func (MarkSlow) kind() commandKind { return kindMarkSlow }

func (c Demote) encode(b []byte) []byte {
	return binary.AppendVarint(appendBool(binary.LittleEndian.AppendUint64(b, uint64(c.Node)), c.On), int64(c.At))
}

func (c MarkSlow) encode(b []byte) []byte {
	b = binary.AppendVarint(binary.LittleEndian.AppendUint64(b, uint64(c.Node)), int64(c.At))
	return append(c.Evidence.encode(b), c.Strikes)
}

func decodeDemotionCommand(kind commandKind, r *reader) Command {
	if kind == kindDemote {
		return Demote{Node: id.Node(r.fixed()), On: r.bool(), At: id.Timestamp(r.varint())}
	}
	return MarkSlow{Node: id.Node(r.fixed()), At: id.Timestamp(r.varint()), Evidence: r.slowness(), Strikes: r.byte()}
}

func (s Slowness) encode(b []byte) []byte {
	for _, v := range [...]uint32{s.RoundTrip, s.PeerRoundTrip, s.Write, s.PeerWrite} {
		b = binary.AppendUvarint(b, uint64(v))
	}
	return b
}

func (r *reader) slowness() Slowness {
	next := func() uint32 { return uint32(r.within(int64(r.uvarint()), math.MaxUint32)) }
	return Slowness{RoundTrip: next(), PeerRoundTrip: next(), Write: next(), PeerWrite: next()}
}

func (s *State) hasDemotions() bool {
	return slices.ContainsFunc(s.NodeIDs(), func(n id.Node) bool { return s.Nodes[n].Demotion != Demotion{} })
}

func (s *State) encodeDemotions(b []byte) []byte {
	for _, n := range s.NodeIDs() {
		d := s.Nodes[n].Demotion
		b = binary.AppendVarint(append(b, byte(d.Cause)), int64(d.Since))
		b = binary.AppendVarint(append(d.Evidence.encode(b), d.Strikes), int64(d.SlowUntil))
	}
	return b
}

func (s *State) decodeDemotions(r *reader) {
	anySlow := false
	for _, n := range s.NodeIDs() {
		d := Demotion{
			Cause: partitions.DemotionCause(r.byte()), Since: id.Timestamp(r.varint()), Evidence: r.slowness(),
			Strikes: r.byte(), SlowUntil: id.Timestamp(r.varint()),
		}
		if d.Cause == partitions.DemotedSlow && !anySlow {
			anySlow = true
		} else if d.Cause != partitions.NotDemoted && d.Cause != partitions.DemotedByOperator {
			r.fail()
		}
		s.Nodes[n].Demotion = d
	}
}
