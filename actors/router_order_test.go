package actors

import "testing"

// Held produces are released in order. A new one that arrives in between is rejected, even if its
// target is known.
func TestHeldProducesGoInOrder(t *testing.T) {
	var o produceOrder
	for range 3 {
		o.holdProduce()
	}
	if !o.releaseProduce(1) || o.beginProduce(1) {
		t.Error("the second one, which is still held, is overtaken")
	}
	if o.releaseProduce(2) || !o.releaseProduce(1) {
		t.Error("in flight to two brokers at a time")
	}
	if !o.beginProduce(1) || o.inFlight.Load() != 3 || o.held != 0 {
		t.Errorf("%d in flight, %d held", o.inFlight.Load(), o.held)
	}
	for range 3 {
		o.endProduce()
	}
	if !o.idle() || !o.beginProduce(2) {
		t.Error("with nothing in flight another broker does not get its turn")
	}
}
