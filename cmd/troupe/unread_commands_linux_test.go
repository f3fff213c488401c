package main

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/simulation/testenv"
)

// TestUnread closes the output of long-running commands, as `| head -1` does. The topic gets no
// more records, so they cannot detect it by a failed write.
func TestUnread(t *testing.T) {
	testenv.Long(t)
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", at)
	must(t, "dog\n", "produce", "pets", at)
	must(t, "", "topic", "create", "whales", at)
	must(t, strings.Repeat("a whale\n", 50_000), "produce", "whales", at) // more than a pipe holds
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"consume pets", "consume pets --from 0 --format json", "consume whales --group vets",
		"cluster status --watch --interval 1h", "cluster partitions --watch --interval 1h",
	} {
		t.Run(line, func(t *testing.T) {
			var problems strings.Builder
			command := exec.CommandContext(t.Context(), self, append(strings.Fields(line), at)...)
			command.Stderr, command.SysProcAttr = &problems, local.ChildAttributes()
			out, err := command.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := command.Start(); err != nil {
				t.Fatal(err)
			}
			first, err := bufio.NewReader(out).ReadString('\n')
			if err != nil {
				t.Error(err)
			}
			out.Close()
			_ = command.Wait()
			if code := command.ProcessState.ExitCode(); code != cli.ExitUnread || problems.Len() > 0 {
				t.Errorf("after %q: exit %d, %s", first, code, &problems)
			}
		})
	}
	if got := must(t, "", "group", "members", "vets", at); !strings.Contains(got, "no members") {
		t.Errorf("a member whose reader has ended keeps its partitions from others:\n%s", got)
	}
}
