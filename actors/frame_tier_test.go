package actors

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

func TestStatusFrameWithTier(t *testing.T) {
	for _, gaps := range []id.Gaps{nil, {{First: 1, Next: 2}}} {
		status := partitions.Status{
			Gaps: gaps, Tier: partitions.TierStatus{
				End: 1, Bytes: 2, Segments: 3, Backlog: 4, Manifest: tier.Name{Term: 5, Attempt: 6}, Problem: "x",
			},
		}
		q := peerRequest{number: 1, kindNumber: reqDescribe}
		frame := q.described(status)
		const want = "0100000000000000" + "0200000000000000" + "0300000000000000" + "0400000000000000" +
			"0500000000000000" + "0600000000000000" + "0100000078"
		if got := hex.EncodeToString(frame); !strings.HasSuffix(got, want) {
			t.Errorf("got %s, want the suffix %s", got, want)
		}
		r := frameReader{rest: frame[len(q.responseFrame(nil, 0)):]}
		if got, err := r.status(); err != nil || got.Tier != status.Tier || len(got.Gaps) != len(gaps) {
			t.Errorf("got %+v and gaps %v: %v", got.Tier, got.Gaps, err)
		}
	}
}

func TestStatusFrameWithOrphans(t *testing.T) {
	status := partitions.Status{Tier: partitions.TierStatus{Orphans: 7}}
	q := peerRequest{number: 1, kindNumber: reqDescribe}
	frame := q.described(status)
	r := frameReader{rest: frame[len(q.responseFrame(nil, 0)):]}
	if got, err := r.status(); err != nil || got.Tier != status.Tier || !bytes.HasSuffix(frame, appendNumbers(nil, 7)) {
		t.Errorf("got %+v from %x: %v", got.Tier, frame, err)
	}
}
