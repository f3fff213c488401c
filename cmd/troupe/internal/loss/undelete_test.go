package loss

import (
	"strings"
	"testing"
)

func TestCopyKeepsPartitionsWhereTheyHold(t *testing.T) {
	for c, want := range map[Copy]bool{
		{To: "orders"}:                  false,
		{To: "orders", SameCount: true}: true,
		{To: "users-changelog"}:         false,
	} {
		if command := c.Command(""); strings.HasSuffix(command, " --keep-partition") != want {
			t.Errorf("%+v: got %s", c, command)
		}
	}
}
