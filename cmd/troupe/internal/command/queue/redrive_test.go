package queue

import (
	"strings"
	"testing"

	"troupe/gateway/client"
)

func TestRedriveRecommendsCopiesOnlyWhereTheyAreSafe(t *testing.T) {
	if err := missingOriginalsError(client.RedriveResult{Redriven: 1}, client.MissingKeep); err != nil {
		t.Errorf("no original is missing: %v", err)
	}
	if err := missingOriginalsError(client.RedriveResult{Missing: 3}, client.MissingKeep); err == nil ||
		strings.Contains(err.Error(), "--copy") {
		t.Errorf("kept records have no copies: %v", err)
	}
	for _, c := range []struct {
		compacted int64
		missing   client.Missing
		want      string
		wantCopy  bool
	}{
		{0, client.MissingKeep, "3 records: the original is gone", true},
		{1, client.MissingKeep, "2 records: the original is gone", true},
		{3, client.MissingKeep, "3 records of a compacted topic", false},
		{3, client.MissingCopy, "3 records of a compacted topic", false},
	} {
		err := missingOriginalsError(client.RedriveResult{DeadLetterTopic: "dead", Missing: 3, Compacted: c.compacted}, c.missing)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "--copy") != c.wantCopy {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
