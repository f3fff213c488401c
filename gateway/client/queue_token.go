package client

// FencingToken returns the number of the delivery's lock. A later delivery of the same record has a
// higher one, even after a reset or a redrive, for as long as the queue exists. A system that stores
// the token with the record's result can reject the late write of a worker whose lock has expired.
func (d *Delivery) FencingToken() uint64 { return d.lock.number }
