package catalog

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"troupe/partitions/id"
)

func keepingSafely(t *testing.T) *story {
	s := withTopics(t, SafeDeletion)
	s.want(KeepDeletedTopics{}, nil)
	return s
}

// generation creates topics, and then lets a user delete them all.
func (s *story) generation(user string, topics int, partitions int32) {
	first := s.machine.State().NextTopic
	for n := range topics {
		s.want(topic(id.Topic(fmt.Sprint("g", n)), partitions), nil)
	}
	for n := range id.TopicID(topics) {
		s.want(HideTopic{Topic: first + n, At: 5, By: user}, nil)
	}
}

func TestSurplusDeleted(t *testing.T) {
	type step struct {
		user          string
		times, topics int
		partitions    int32
	}
	for name, c := range map[string]struct {
		steps []step
		want  map[string]int
	}{
		"everything at once":      {[]step{{"blue", 1, 520, 5}}, nil},
		"and what took the names": {[]step{{"blue", 2, 50, 50}}, nil},
		"churn":                   {[]step{{"blue", 3, 1, 1}, {"red", 510, 1, 1}}, map[string]int{"red": 10}},
		"an accident amid churn": {
			[]step{{"red", 20, 1, 100}, {"blue", 1, 60, 50}, {"red", 20, 1, 100}}, map[string]int{"red": 18},
		},
		"large topics": {[]step{{"blue", 1, 1, 1}, {"red", 4, 1, 2001}}, map[string]int{"red": 1}},
	} {
		t.Run(name, func(t *testing.T) {
			s := keepingSafely(t)
			for _, step := range c.steps {
				for range step.times {
					s.generation(step.user, step.topics, step.partitions)
				}
			}
			restored := NewStateMachine()
			if err := restored.Restore(s.machine.Snapshot()); err != nil || len(restored.State().Doomed) > 0 {
				t.Fatalf("the deletions have purged %d replicas (error: %v)", len(restored.State().Doomed), err)
			}
			got := map[string]int{}
			for _, d := range SurplusDeleted(restored.State().DeletedTopics()) {
				got[d.By]++
				s.want(d.Purge(), nil)
			}
			if again := SurplusDeleted(s.machine.State().DeletedTopics()); !maps.Equal(got, c.want) || len(again) > 0 {
				t.Errorf("purged %v and then %d more, want %v", got, len(again), c.want)
			}
		})
	}
}

func TestChoosePurges(t *testing.T) {
	sizes := []int64{30, 1, 50, 50, 50}
	var all []*DeletedTopic
	for i, user := range []string{"blue", "red", "red", "red", "red"} {
		all = append(all, &DeletedTopic{Version: id.Offset(i), By: user})
	}
	wants := map[int64][]id.Offset{0: nil, 20: {2}, 51: {1, 2}, 150: {2, 3, 4}, 160: {0, 2, 3, 4}, 182: nil}
	for need, want := range wants {
		var got []id.Offset
		for _, d := range ChoosePurges(all, func(d *DeletedTopic) int64 { return sizes[d.Version] }, need) {
			got = append(got, d.Version)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%d bytes take %v, want %v", need, got, want)
		}
	}
}

func TestPurgesAreReportedWithReasonAndUser(t *testing.T) {
	s := keepingSafely(t)
	s.generation("blue", 1, 2)
	s.generation("red", 4, MaxPartitions)
	var got []string
	s.machine.ObservePurges(func(_ id.Offset, d *DeletedTopic, reason string) { got = append(got, d.By+": "+reason) })
	s.want(topic("live", MaxPartitions), nil)
	command := s.machine.State().DeletedTopics()[0].Purge()
	command.Reason = "why not"
	s.want(command, nil)
	want := []string{"red: live and deleted topics together exceed the cluster's limits", "blue: why not"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRestartDeleted(t *testing.T) {
	keeping(t).want(RestartDeleted{At: 9}, ErrLevel)
	s := keepingSafely(t)
	s.hide(16)
	s.want(RestartDeleted{At: 9}, nil)
	s.want(RestartDeleted{At: 7}, nil)
	restored := NewStateMachine()
	if err := restored.Restore(s.machine.Snapshot()); err != nil {
		t.Fatal(err)
	}
	if d := restored.State().Deleted.At(16); d.At != 9 || !d.Restarted {
		t.Errorf("got %+v", d)
	}
}
