package oracle

import "testing"

func TestOnlyAnUnansweredCommitOfTheSameMemberMayArriveLate(t *testing.T) {
	for first, allowed := range map[GroupCommit]bool{
		{Member: "a", Offset: 5, Invoked: 1, Completed: Never}: true,
		{Member: "b", Offset: 5, Invoked: 1, Completed: Never}: false,
		{Member: "a", Offset: 5, Invoked: 1, Completed: 2}:     false,
	} {
		o := Oracle{history: &History{
			Commits: []*GroupCommit{&first, {Member: "a", Offset: 9, Invoked: 3, Completed: 4}},
			Offsets: []*GroupOffset{{Offset: 5, Invoked: 5, Completed: 6}},
		}}
		if v := o.committed(); (v == nil) != allowed {
			t.Errorf("after %+v: %v", first, v)
		}
	}
}
