package schemaclient

import (
	"context"
	"slices"
	"testing"
)

func TestExportDropsVersionsThatWereReplacedBetweenPages(t *testing.T) {
	pages := map[string]string{
		"/troupe/export/versions?after=": `{"next":"2","next_id":3,"versions":[{"subject":"a","version":1,"schema":{"id":1}},
			{"subject":"b","version":1,"schema":{"id":2,"references":[{"subject":"a","version":1,"id":1}]}}]}`,
		"/troupe/export/versions?after=2": `{"next_id":4,"versions":[{"subject":"a","version":1,"schema":{"id":3}}]}`,
		"/troupe/export/settings?after=":  `{}`,
	}
	s, withheld, err := New(func(_ context.Context, _, path string, _ []byte) (int, []byte, error) {
		return 200, []byte(pages[path]), nil
	}).Export(t.Context())
	want := []StoredVersion{{SubjectVersion: SubjectVersion{"a", 1}, ID: 3}}
	if err != nil || len(withheld) > 0 || !slices.Equal(s.Versions, want) || s.NextID != 4 || s.Validate() != nil {
		t.Errorf("got %+v, %q, %v", s, withheld, err)
	}
}
