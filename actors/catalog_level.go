package actors

import (
	"troupe/actors/planner"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// level returns the cluster's feature level as known here. It never decreases, so other brokers can
// only be ahead. Check it before sending another broker anything that the first release cannot
// read: a new kind of frame or request, a new field, or a new error number (sentinelSince). A
// broker drops what it cannot read, and never responds to it.
//
//	if s.level() >= catalog.NodeLevels { // every broker supports what that level added
func (s *shared) level() id.Level {
	if s.newest != nil {
		if known := s.newest.Load(); known != nil {
			return known.Level
		}
	}
	return catalog.FirstLevel
}

// watchLevel tracks, in each round, how long the cluster has been ready for a higher feature level.
func (c *catalogActor) watchLevel() {
	seen := planner.Input{State: c.state, View: c.moves.members.View(), Linked: c.reachable}
	now := planner.LevelRise{To: seen.AttainableLevel(), Links: c.peers.begun.Load()}
	if last := c.moves.levelRise; last.To == now.To && last.Links == now.Links {
		now.For = last.For + c.limits.RoundsEvery
	}
	c.moves.levelRise = now
}
