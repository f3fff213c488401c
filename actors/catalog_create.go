package actors

import (
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// creation is a new topic that waits for its local partitions to open and for all partitions to
// elect leaders.
type creation struct {
	topic   *catalog.Topic
	request *createRequest
	// Only in a topic's first creation: how often its leaders were checked, and whether another
	// check is scheduled.
	checks         int
	checkScheduled bool
	// The partitions below opened have settled here, and those below led have had a leader. These
	// cursors avoid checking a partition again whenever a later one settles.
	opened, led int
}

// Timers of a topic that is being created.
type (
	// electing triggers another check of whether its partitions have leaders.
	electing struct {
		unlogged
		topic id.TopicID
	}
	// createOverdue signals that CreateWait has expired.
	createOverdue struct {
		unlogged
		topic id.TopicID
	}
)

// createRequest creates a topic, or adds partitions to one.
type createRequest struct {
	command    catalog.Command
	logMessage string
	done       resultCompletion[*catalog.Topic]
}

func (o *createRequest) begin(c *catalogActor) { c.proposeIfLoaded(o.command, o) }

// conclude starts waiting for the topic's local partitions to open, and for all to have leaders.
func (o *createRequest) conclude(c *catalogActor, r catalog.Result, err error) {
	if err != nil {
		o.complete(r.Topic, err)
		return
	}
	c.log.Info(o.logMessage, "topic", string(r.Topic.Name), "id", r.Topic.ID.String(), "partitions", len(r.Topic.Partitions))
	c.reconcile()
	c.sendAfter(c.limits.CreateWait, c.self, createOverdue{topic: r.Topic.ID})
	c.creating[r.Topic.ID] = append(c.creating[r.Topic.ID], creation{topic: r.Topic, request: o})
	c.complete(r.Topic.ID)
}

func (o *createRequest) complete(t *catalog.Topic, err error) {
	o.done.call(t, err)
}

func (o *createRequest) reject(err error) { o.complete(nil, err) }

// complete finishes a topic's creations once all its local partitions have settled and this broker
// knows all leaders, or the topic is deleted. It does not wait for slow elections, because the
// topic exists either way.
func (c *catalogActor) complete(topic id.TopicID) {
	created := c.creating[topic]
	if len(created) == 0 {
		return
	}
	for n := &created[0]; n.opened < len(n.topic.Partitions); n.opened++ {
		for _, r := range n.topic.Partitions[n.opened].Replicas {
			if t := c.hosted[r.Replica]; t != nil && !t.settled && !t.leaving {
				return
			}
		}
	}
	if c.leaderless(&created[0]) {
		if !created[0].checkScheduled {
			created[0].checkScheduled = true
			c.sendAfter(tickTime, c.self, electing{topic: topic})
		}
		return
	}
	c.announce(topic)
}

// announce completes the requests that created a topic, because its partitions are usable or the
// wait has timed out.
func (c *catalogActor) announce(topic id.TopicID) {
	created := c.creating[topic]
	delete(c.creating, topic)
	for _, n := range created {
		c.safely(func() { n.request.complete(n.topic, nil) })
	}
}

// checkLeaders checks the leaders of a new topic again.
func (c *catalogActor) checkLeaders(topic id.TopicID) {
	if created := c.creating[topic]; len(created) > 0 {
		created[0].checks++
		created[0].checkScheduled = false
		c.complete(topic)
	}
}

// leaderless reports whether a new topic has partitions whose leader is still worth waiting for.
func (c *catalogActor) leaderless(n *creation) bool {
	if c.seams.Peers == nil || c.routing.published.Load().state.Topics.At(n.topic.ID) == nil || n.checks >= c.limits.OpeningTicks {
		return false
	}
	for ; n.led < len(n.topic.Partitions); n.led++ {
		if node, _ := c.leaders.leader(id.Partition{Topic: n.topic.ID, Number: int32(n.led)}); node == 0 {
			return true
		}
	}
	return false
}
