package health

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// The status shows the feature level, and the brokers that are too old for the next.
func TestFeatureLevelIsShown(t *testing.T) {
	older := []string{"broker 2 (10.0.0.7:9642), which runs an older Troupe"}
	many := append(older[:1:1], "a", "b", "c", "d")
	for want, cluster := range map[string]protocol.DescribeClusterResponse{
		"\nfeature level 1\n":                                       {}, // the response of a broker of the first release
		"\nfeature level 2\n":                                       {Level: 2},
		"\nfeature level 1; upgrading to 2 shortly\n":               {Level: 1, NextLevel: 2},
		"\nfeature level 1; upgrade to 2 is blocked by " + older[0]: {Level: 1, NextLevel: 2, Behind: older},
		"older Troupe; by a; by b; and by 2 more\n":                 {Level: 1, NextLevel: 2, Behind: many},
	} {
		var out bytes.Buffer
		if err := Assess(&cluster).Print(&out, 1); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in\n%s", want, &out)
		}
	}
	var out bytes.Buffer
	if err := display.WriteJSON(&out, Assess(&protocol.DescribeClusterResponse{Level: 1, NextLevel: 2, Behind: older})); err != nil {
		t.Fatal(err)
	}
	var status struct {
		Level  int      `json:"feature_level"`
		Next   int      `json:"next_feature_level"`
		Behind []string `json:"feature_level_held_back_by"`
	}
	if err := json.Unmarshal(out.Bytes(), &status); err != nil {
		t.Fatal(err)
	}
	if status.Level != 1 || status.Next != 2 || len(status.Behind) != 1 {
		t.Errorf("%+v", status)
	}
}
