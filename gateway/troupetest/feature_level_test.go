package troupetest_test

import (
	"strings"
	"testing"

	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestFeatureLevelBelowTheMinimumIsRefused(t *testing.T) {
	_, err := troupetest.Open(troupetest.WithFeatureLevel(catalog.MinLevel - 1))
	if err == nil || !strings.Contains(err.Error(), "must be at least 30") {
		t.Errorf("got %v", err)
	}
}
