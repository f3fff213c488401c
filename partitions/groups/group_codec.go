package groups

import (
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// These methods define the encoding of a group's parts in checkpoints, in the log and in messages.

func (g *Group) code(c *codec.Coder) {
	codec.Text(c, &g.Name)
	codec.Uint(c, &g.Kind)
	codec.Int(c, &g.Epoch)
	codec.List(c, &g.Members, func(e *Member) { e.code(c) })
	codec.List(c, &g.Commits, func(e *Commit) { e.code(c) })
	codec.Int(c, &g.Emptied)
	c.Bool(&g.Left)
	codec.Text(c, &g.Type)
	codec.Text(c, &g.Protocol)
	codec.Text(c, &g.Leader)
	c.Bool(&g.Assigned)
	codeRacks(c, g.Kind, g.Members)
	if g.Kind == Streams {
		if c.Reading() {
			g.Application = new(Application)
		}
		codeThreads(c, g.Members)
		g.Application.code(c)
	}
}

// codeRacks codes the rack of each member of a share or streams group. For other kinds there are no bytes.
func codeRacks(c *codec.Coder, k Kind, members []Member) {
	for i := 0; k >= Share && i < len(members); i++ {
		codec.Text(c, &members[i].Rack)
	}
}

func (m *Member) code(c *codec.Coder) {
	codec.Text(c, &m.ID)
	codec.Text(c, &m.Instance)
	codec.Text(c, &m.Client)
	codec.Text(c, &m.Host)
	codec.Int(c, &m.Session)
	codec.Int(c, &m.Rebalance)
	codec.List(c, &m.Protocols, func(e *Protocol) { e.code(c) })
	c.Bytes(&m.Assignment)
	codec.List(c, &m.Topics, func(e *id.Topic) { codec.Text(c, e) })
	codec.Text(c, &m.Pattern)
	codec.Text(c, &m.Assignor)
	codec.Int(c, &m.Epoch)
	codec.List(c, &m.Owned, c.Partition)
	codec.List(c, &m.Target, c.Partition)
	codec.List(c, &m.Since, func(e *int32) { codec.Int(c, e) })
	if c.Reading() && len(m.Since) != len(m.Owned) {
		c.Refuse()
	}
}

func (p *Protocol) code(c *codec.Coder) {
	codec.Text(c, &p.Name)
	c.Bytes(&p.Metadata)
}

func (o *Commit) code(c *codec.Coder) {
	c.Partition(&o.Partition)
	codec.Int(c, &o.Offset)
	codec.Int(c, &o.LeaderEpoch)
	codec.Text(c, &o.Metadata)
	codec.Int(c, &o.At)
}

func (s *Summary) code(c *codec.Coder) {
	codec.Text(c, &s.Name)
	codec.Uint(c, &s.Kind)
	codec.Text(c, &s.Type)
	codec.Uint(c, &s.State)
	codec.Int(c, &s.Members)
}
