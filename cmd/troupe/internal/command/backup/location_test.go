package backup

import (
	"testing"

	"troupe/cmd/troupe/internal/cli"
)

func TestDirectoriesAreNotTakenForCommands(t *testing.T) {
	for _, directory := range []string{"prod", "test", "./ls", "list2", "b"} {
		if looksLikeCommand(Command(&cli.Session{}), directory) {
			t.Errorf("the directory %s is taken for a command", directory)
		}
	}
}
