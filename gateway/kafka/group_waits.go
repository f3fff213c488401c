package kafka

import "troupe/partitions/groups"

// coordinate checks the group's ACL and sends a request to its coordinator. A is the request's
// response type.
func coordinate[A groups.Answer](c *call, group string, q groups.Request, done func(A)) {
	if err := c.checkGroup(group); err != nil {
		done(q.Refuse(err).(A))
		return
	}
	c.session.groupBroker(q).Coordinate(q, func(a groups.Answer) { done(a.(A)) })
}

// coordinateAndWait is coordinate for requests that wait for other members. Closing the session
// ends the wait. The ACL is checked again afterwards, because it may have changed.
func coordinateAndWait[A groups.Answer](c *call, group string, q groups.Request, done func(A)) {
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
