package bucket

import (
	"errors"
	"slices"
	"testing"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestOldestPurgesTakeTurns(t *testing.T) {
	var p purger
	for i := range 100 {
		p.topics = append(p.topics, &topicPurge{Purge: catalog.Purge{Topic: id.TopicID(i + 1)}})
	}
	p.topics[0].err, p.topics[2].dueAt = errors.New("access denied"), time.Hour
	var got []id.TopicID
	for range 7 {
		p.last = p.next(0).Topic
		got = append(got, p.last)
	}
	if want := []id.TopicID{1, 2, 4, 5, 6, 1, 2}; !slices.Equal(got, want) {
		t.Errorf("got the turns %v, want %v", got, want)
	}
}
