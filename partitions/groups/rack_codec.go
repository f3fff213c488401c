package groups

import (
	"slices"

	"troupe/partitions/codec"
)

// From feature level 23, the members of a heartbeat group can have racks. A message,
// command or snapshot with such a rack has its own kind or version, and the racks follow its other
// fields. Without racks, its bytes are those of earlier levels.
//
//	+--------------+--------------------------+-----+-------------------------+
//	| other fields | rack of the first member | ... | rack of the last member |
//	+--------------+--------------------------+-----+-------------------------+
//
// testdata/racks.txt pins the bytes.

// expectRack is the rack in a value that is about to be decoded, where it selects the kind with racks.
const expectRack = "?"

// hasRacks reports whether members have racks that codeRacks leaves out.
func hasRacks(k Kind, members []Member) bool {
	return k < Share && slices.ContainsFunc(members, func(m Member) bool { return m.Rack != "" })
}

// codeConsumerRacks codes the racks that codeRacks leaves out.
func codeConsumerRacks(c *codec.Coder, k Kind, members []Member) {
	for i := 0; k < Share && i < len(members); i++ {
		codec.Text(c, &members[i].Rack)
	}
}
