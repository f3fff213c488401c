//go:build planted

package outbox

import "testing"

// A crash between the two transactions leaves an order that is never published.
func TestPlantedSplitTransaction(t *testing.T) {
	testOutbox(t, func(db database, order string) error {
		if err := db.transact(order, insertOrder); err != nil {
			return err
		}
		return db.transact(order, insertEvent)
	})
}
