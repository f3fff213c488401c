package console

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"maps"
	"slices"
	"time"

	"troupe/gateway/protocol"
)

// recountTime is how long a confirmation may take to list the letters of its preview again.
const recountTime = 3 * redriveTime

// redriveForecast is the dry run of a redrive.
type redriveForecast struct {
	Counts  []outcomeCount
	Done    bool     // all letters were counted
	Preview *preview // its plan is a cursor that ends with the last counted letter of each partition
}

type outcomeCount struct {
	state
	Letters int
}

// letterBasis computes the basis of a redrive's preview: its letters, and what happens to each.
type letterBasis struct{ sum hash.Hash }

func newLetterBasis(missing protocol.Missing) letterBasis {
	b := letterBasis{sha256.New()}
	fmt.Fprintf(b.sum, "%d", missing)
	return b
}

func (b letterBasis) add(l *protocol.DeadLetter) {
	fmt.Fprintf(b.sum, " %d@%d %d %q/%d@%d %d", l.LetterPartition, l.LetterOffset, l.Time, l.Topic, l.Partition,
		l.Offset, l.Outcome)
}

// String returns the basis.
func (b letterBasis) String() string { return fingerprint(b.sum.Sum(nil)) }

// forecastRedrive counts dead letters by what a redrive would do with them. An empty cursor selects
// all of the queue's.
func (v *visit) forecastRedrive(queue string, cursor []protocol.RedriveRange,
	limit time.Duration) (*redriveForecast, error) {
	req := &protocol.ListDeadLettersRequest{Queue: queue, Missing: v.missingChoice(), Cursor: cursor}
	f, counts, basis := new(redriveForecast), map[protocol.RedriveOutcome]int{}, newLetterBasis(req.Missing)
	var counted []protocol.RedriveRange
	for deadline := time.Now().Add(limit); !f.Done && time.Now().Before(deadline); {
		resp := new(protocol.ListDeadLettersResponse)
		if err := v.request(v.r.Context(), req, resp); err != nil {
			return nil, err
		}
		for i := range resp.Letters {
			l := &resp.Letters[i]
			counts[l.Outcome]++
			basis.add(l)
			in := protocol.RedriveRange{TopicID: l.LetterTopicID, Partition: l.LetterPartition}
			if len(counted) == 0 || counted[len(counted)-1].ComparePartition(in) != 0 {
				counted = append(counted, in)
			}
			counted[len(counted)-1].End = l.LetterOffset + 1
		}
		f.Done, req.Cursor = resp.Done, resp.Cursor
	}
	for _, outcome := range slices.Sorted(maps.Keys(counts)) {
		f.Counts = append(f.Counts, outcomeCount{outcomeLabels[outcome], counts[outcome]})
	}
	f.Preview = &preview{Basis: basis.String(), Plan: writeCursor(counted)}
	return f, nil
}

// previewedLetters returns the cursor of a forecast that still holds.
func (v *visit) previewedLetters(queue string, shown *preview) ([]protocol.RedriveRange, error) {
	cursor, err := readCursor(shown.Plan)
	if err != nil {
		return nil, &formError{"nothing was redriven: the preview had no dead records"}
	}
	now, err := v.forecastRedrive(queue, cursor, recountTime)
	if err == nil && (!now.Done || now.Preview.Basis != shown.Basis) {
		err = errStalePreview
	}
	return cursor, err
}
