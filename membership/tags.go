package membership

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"troupe/partitions/id"
)

// Serf carries a member's tags as a msgpack map of at most 512 bytes, and gossips all of them with
// every change. Hence the short names and hexadecimal numbers:
//
//	f  format of the tags: 1. A higher one is from a newer Troupe, and is rejected.
//	i  incarnation            n  nonce
//	c  cluster                absent: none yet
//	e  epoch                  absent: 0
//	g  gateway's address      p  peer address
//	r  rack                   v  version
//	k  "1": holds a replica of the catalog
//	l  highest known feature level, followed by "h" to hold the cluster at its level; absent: the first
//
// Unknown tags come from a newer Troupe and are ignored. Empty ones are omitted.
const tagForm = "1"

// Limits on the lengths of tag values. With the names they stay below serf's limit, which a test
// checks.
const (
	MaxAddressBytes = 128 // of gateway and peer address
	MaxRackBytes    = 64
	MaxVersionBytes = 64
)

// encodeTags returns a member's tags. It returns ErrOption if a value is too long or an address is
// malformed.
func encodeTags(m Member) (map[string]string, error) {
	if err := checkTexts(m); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOption, err)
	}
	tags := map[string]string{"f": tagForm, "i": hex(m.Incarnation), "n": hex(m.Nonce)}
	set := func(name, value string) {
		if value != "" {
			tags[name] = value
		}
	}
	if m.Cluster != 0 {
		set("c", hex(uint64(m.Cluster)))
	}
	if m.Epoch != 0 {
		set("e", hex(uint64(m.Epoch)))
	}
	set("g", m.Gateway)
	set("p", m.Peer)
	set("r", m.Rack)
	set("v", m.Version)
	if m.Catalog {
		set("k", "1")
	}
	if m.Level != 0 {
		set("l", levelTag(m))
	}
	return tags, nil
}

// decodeTags decodes another broker's tags, which do not include Node, Gossip or the state. It
// returns ErrTags or ErrNewer.
func decodeTags(tags map[string]string) (Member, error) {
	switch form, found := tags["f"]; {
	case !found:
		return Member{}, fmt.Errorf("the format tag is missing: %w", ErrTags)
	case form != tagForm:
		if n, err := strconv.ParseUint(form, 10, 16); err != nil || n <= 1 {
			return Member{}, fmt.Errorf("invalid format tag %.20q: %w", form, ErrTags)
		}
		return Member{}, fmt.Errorf("unsupported gossip format %s: this broker supports %s: %w",
			form, tagForm, ErrNewer)
	}
	m := Member{Gateway: tags["g"], Peer: tags["p"], Rack: tags["r"], Version: tags["v"]}
	for _, number := range []struct {
		name     string
		optional bool
		to       *uint64
	}{{"i", false, &m.Incarnation}, {"n", false, &m.Nonce}, {"c", true, (*uint64)(&m.Cluster)}, {"e", true, (*uint64)(&m.Epoch)}} {
		text, found := tags[number.name]
		if !found && number.optional {
			continue
		}
		v, err := strconv.ParseUint(text, 16, 64)
		if err != nil || hex(v) != text || v == 0 && number.optional {
			return Member{}, fmt.Errorf("tag %s has the invalid value %.20q: %w", number.name, text, ErrTags)
		}
		*number.to = v
	}
	switch holds, found := tags["k"]; {
	case found && holds != "1":
		return Member{}, fmt.Errorf("tag `k` has the invalid value %.20q: %w", holds, ErrTags)
	case found:
		m.Catalog = true
	}
	if text, found := tags["l"]; found {
		number, holds := strings.CutSuffix(text, levelHeld)
		level, _ := strconv.ParseUint(number, 16, 16)
		m.Level, m.HoldsLevel = id.Level(level), holds
		if level == 0 || levelTag(m) != text {
			return Member{}, fmt.Errorf("tag `l` has the invalid value %.20q: %w", text, ErrTags)
		}
	}
	if err := checkTexts(m); err != nil {
		return Member{}, fmt.Errorf("%w: %w", err, ErrTags)
	}
	return m, nil
}

// checkTexts validates a member's variable-length fields.
func checkTexts(m Member) error {
	for _, address := range []string{m.Gateway, m.Peer} {
		if len(address) > MaxAddressBytes {
			return fmt.Errorf("address %.20q... has %d bytes: must be at most %d",
				address, len(address), MaxAddressBytes)
		}
		if address == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(address); err != nil {
			return fmt.Errorf("invalid address %q", address)
		}
	}
	if len(m.Rack) > MaxRackBytes {
		return fmt.Errorf("rack %.20q... has %d bytes: must be at most %d", m.Rack, len(m.Rack), MaxRackBytes)
	}
	if len(m.Version) > MaxVersionBytes {
		return fmt.Errorf("version %.20q... has %d bytes: must be at most %d",
			m.Version, len(m.Version), MaxVersionBytes)
	}
	return nil
}

// levelHeld ends the tag of the feature level if the member holds the cluster at its level.
const levelHeld = "h"

func levelTag(m Member) string {
	if m.HoldsLevel {
		return hex(uint64(m.Level)) + levelHeld
	}
	return hex(uint64(m.Level))
}

func hex(v uint64) string { return strconv.FormatUint(v, 16) }

// nodeName is the name of a node in serf.
func nodeName(n id.Node) string { return n.String() }
