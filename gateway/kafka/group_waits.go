package kafka

import "troupe/partitions/groups"

// ask asks the coordinator of a group, if the client may. A is the answer that belongs to the request.
func ask[A groups.Answer](c *call, group string, q groups.Request, done func(A)) {
	if err := c.checkGroup(group); err != nil {
		done(q.Refuse(err).(A))
		return
	}
	c.session.groupBroker(q).Coordinate(q, func(a groups.Answer) { done(a.(A)) })
}

// await is ask for what is only answered when other members have come, or have done their part: the end of the conversation gives it up. Rules
// may have changed meanwhile.
func await[A groups.Answer](c *call, group string, q groups.Request, done func(A)) {
	if err := c.checkGroup(group); err != nil {
		done(q.Refuse(err).(A))
		return
	}
	c.session.waits.Coordinate(c.session.groupBroker(q), q, func(a groups.Answer) {
		if err := c.checkGroup(group); err != nil {
			a = q.Refuse(err)
		}
		done(a.(A))
	})
}
