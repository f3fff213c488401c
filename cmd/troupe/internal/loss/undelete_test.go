package loss

import (
	"strings"
	"testing"
)

func TestCopyKeepsPartitionsWhereTheyHold(t *testing.T) {
	for c, want := range map[Copy]bool{
		{To: "orders"}:                  false,
		{To: "orders", SameCount: true}: true,
		{To: "app-windows-changelog"}:   true,
	} {
		if command := c.Command(""); strings.HasSuffix(command, " --keep-partition") != want {
			t.Errorf("%+v: got %s", c, command)
		}
	}
}

func TestCopyOfARepartitionTopicOmitsProcessedRecords(t *testing.T) {
	for name, want := range map[string]bool{"orders": false, "app-counts-repartition": true} {
		if command := (Copy{To: name}).Command(""); strings.Contains(command, " --group ") != want {
			t.Errorf("%s: got %s", name, command)
		}
	}
}
