package transactions

import (
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// A producer id is derived from its command's offset, and offsets are alike in all clusters. A client
// that got its id from a second cluster would share it with an earlier producer of the first, and its
// batches would pass for duplicates. So each cluster adds its own base to the offset. The base never
// decreases, so ids stay unique and keep rising.

// maxBase keeps producer ids exact as JavaScript numbers.
const maxBase = 1 << 46

// setBase is the command that raises StateMachine.base.
type setBase struct{ base id.Offset }

func (*setBase) kind() kind { return kindSetBase }

func (k *setBase) code(c *codec.Coder) { codeBase(c, &k.base) }

func (k *setBase) apply(f *StateMachine, _ id.Offset) Answer {
	f.base = max(f.base, k.base)
	return &Ended{}
}

func codeBase(c *codec.Coder, base *id.Offset) {
	codec.Int(c, base)
	if *base < 1 || *base > maxBase {
		c.Refuse()
	}
}

// ensureBase proposes the cluster's base if the state machine has none. It precedes an Init.
func (c *Coordinator) ensureBase() {
	if c.machine.base == 0 && c.catalog != nil {
		c.log.gather(&setBase{1 + id.Offset(c.catalog.Cluster%maxBase)}, nil) // a cluster's ID is random
	}
}
