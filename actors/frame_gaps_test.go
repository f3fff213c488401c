package actors

import (
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

func TestStatusFrameWithGaps(t *testing.T) {
	status := partitions.Status{Gaps: id.Gaps{{First: 1, Next: 2}}}
	q := peerRequest{number: 1, kindNumber: reqDescribe}
	frame := q.described(status)
	const want = "01000000" + "0100000000000000" + "0200000000000000"
	if got := hex.EncodeToString(frame); !strings.HasSuffix(got, want) {
		t.Errorf("got %s, want the suffix %s", got, want)
	}
	r := frameReader{rest: frame[len(q.responseFrame(nil, 0)):]}
	if got, err := r.status(); err != nil || !slices.Equal(got.Gaps, status.Gaps) {
		t.Errorf("got gaps %v: %v", got.Gaps, err)
	}
}
