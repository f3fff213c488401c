package groups

import (
	"fmt"
	"testing"
)

// TestCommandsThatDoNotFit applies commands that were made for another state: they change nothing.
func TestCommandsThatDoNotFit(t *testing.T) {
	for i, c := range []struct {
		k    command
		want error
	}{
		{&change{Group: "classic", From: 0, Epoch: 1, Kind: Classic}, ErrStaleEpoch},
		{&change{Group: "classic", From: 2, Epoch: 3, Kind: Classic}, ErrStaleEpoch},
		{&change{Group: "classic", From: 1, Epoch: 0, Kind: Classic}, ErrInvalidRequest},
		{&change{Group: "classic", From: 1, Epoch: 2, Kind: Heartbeat}, ErrOtherProtocol},
		{&change{Group: "unknown", From: 1, Epoch: 2, Kind: Classic}, ErrStaleEpoch},
		{&change{Group: "unknown", Epoch: 1, Kind: Offsets}, ErrInvalidRequest},
		{&assign{Group: "classic", Epoch: 1}, ErrStaleEpoch}, // it is assigned
		{&assign{Group: "classic", Epoch: 2}, ErrStaleEpoch},
		{&assign{Group: "heartbeat", Epoch: 3}, ErrUnknownGroup},
		{&commit{Group: "classic", Epoch: -1}, ErrUnknownMember},
		{&commit{Group: "classic", Member: "a", Epoch: 0}, ErrStaleEpoch},
		{&commit{Group: "classic", Member: "c", Epoch: 1}, ErrUnknownMember},
		{&commit{Group: "unknown", Member: "a", Epoch: 1}, ErrStaleEpoch},
		{&remove{Group: "classic"}, ErrGroupInUse},
		{&remove{Group: "unknown"}, ErrUnknownGroup},
		{&removeOffsets{Group: "classic", Epoch: 0}, ErrRebalancing},
		{&removeOffsets{Group: "unknown"}, ErrUnknownGroup},
		{&expire{Group: "classic"}, ErrGroupInUse},
		{&expire{Group: "unknown"}, ErrUnknownGroup},
		{&expire{Group: "tool", Emptied: 1}, nil}, // it has been used since
	} {
		f := everything()
		before := f.Snapshot()
		expect(t, fmt.Sprintf("command %d, %+v", i, c.k), c.k.apply(f, 2_000_000_000_000), c.want)
		f.Check()
		if string(f.Snapshot()) != string(before) {
			t.Errorf("command %d, %+v, changes something", i, c.k)
		}
	}
}
