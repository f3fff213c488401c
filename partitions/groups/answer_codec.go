package groups

import "troupe/partitions/codec"

func (a *Done) kind() kind { return kindDone }

func (a *Done) code(*codec.Coder) {}

func (a *ClassicJoined) kind() kind { return kindClassicJoined }

func (a *ClassicJoined) code(c *codec.Coder) {
	codec.Text(c, &a.Member)
	codec.Int(c, &a.Epoch)
	codec.Text(c, &a.Type)
	codec.Text(c, &a.Protocol)
	codec.Text(c, &a.Leader)
	codec.List(c, &a.Members, func(e *Joined) { codec.Text(c, &e.Member); codec.Text(c, &e.Instance); c.Bytes(&e.Metadata) })
	c.Bool(&a.Keeps)
}

func (a *ClassicSynced) kind() kind { return kindClassicSynced }

func (a *ClassicSynced) code(c *codec.Coder) {
	codec.Text(c, &a.Type)
	codec.Text(c, &a.Protocol)
	c.Bytes(&a.Assignment)
}

func (a *Beaten) kind() kind { return kindBeaten }

func (a *Beaten) code(c *codec.Coder) {
	codec.Text(c, &a.Member)
	codec.Int(c, &a.Epoch)
	codec.Int(c, &a.Every)
	codec.List(c, &a.Partitions, c.Partition)
}

func (a *Left) kind() kind { return kindLeft }

func (a *Left) code(c *codec.Coder) {
	codec.List(c, &a.Errors, func(e *error) { codeError(c, e) })
}

func (a *Committed) kind() kind { return kindCommitted }

func (a *Committed) code(c *codec.Coder) {
	codec.List(c, &a.Errors, func(e *error) { codeError(c, e) })
}

func (a *Fetched) kind() kind {
	if len(a.Unstable) > 0 {
		return kindFetchedUnstable
	}
	return kindFetched
}

func (a *Fetched) code(c *codec.Coder) {
	if len(a.Unstable) > 0 {
		unstableFetched{a}.code(c)
		return
	}
	codec.List(c, &a.Offsets, func(e *Commit) { e.code(c) })
}

// unstableFetched codes a Fetched as kindFetchedUnstable.
type unstableFetched struct{ *Fetched }

func (a unstableFetched) code(c *codec.Coder) {
	codec.List(c, &a.Offsets, func(e *Commit) { e.code(c) })
	codec.List(c, &a.Unstable, c.Partition)
	if len(a.Unstable) == 0 {
		c.Refuse()
	}
}

func (a *Described) kind() kind {
	if hasAway(a.Group.Members) {
		return kindDescribedAway
	}
	if hasRacks(a.Group.Kind, a.Group.Members) {
		return kindDescribedRacks
	}
	return kindDescribed
}

func (a *Described) code(c *codec.Coder) {
	racks, away := a.kind() == kindDescribedRacks, a.kind() == kindDescribedAway
	a.Group.code(c)
	codec.Uint(c, &a.State)
	if racks || away {
		codeConsumerRacks(c, a.Group.Kind, a.Group.Members)
	}
	if a.Group.Kind == Streams {
		a.Application.code(c)
	}
	if away {
		codeAway(c, a.Group.Members)
	}
}

func (a *Listed) kind() kind { return kindListed }

func (a *Listed) code(c *codec.Coder) {
	codec.List(c, &a.Groups, func(e *Summary) { e.code(c) })
}
