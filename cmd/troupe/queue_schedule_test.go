package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
)

func TestScheduledQueueCommands(t *testing.T) {
	t.Parallel()
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithCompactedTopic("keys", 1)).Addr()
	for _, c := range []struct {
		line string
		code int
		want string // part of the output
	}{
		{"queue create q --topic jobs --max-delay 30d", cli.ExitUsage, "add --scheduled"},
		{"queue create q --topic jobs --scheduled --max-delay 400d", cli.ExitUsage, "up to 366d"},
		{"queue create q --topic jobs --scheduled --order key", cli.ExitFailed, "cannot be combined"},
		{"queue create q --topic keys --scheduled", cli.ExitFailed, "cleanup.policy=compact can delete records of topic"},
		{"produce jobs --in 10m", cli.ExitFailed, "has no scheduled queue"},
		{"queue create q --topic jobs", cli.ExitOK, "created"},
		{"produce jobs --in 10m", cli.ExitFailed, "would be delivered at once"},
		{"queue create q --topic jobs --scheduled --if-not-exists", cli.ExitFailed, "sooner than you asked"},
		{"queue alter q --max-delay 30d", cli.ExitUsage, "add --scheduled"},
		{"queue alter q --scheduled", cli.ExitOK, "timestamp"},
		{"queue create q --topic jobs --scheduled --if-not-exists", cli.ExitOK, "nothing changed"},
		{"queue create q --topic jobs --delay 1s --if-not-exists", cli.ExitFailed, "sooner than you asked"},
		{"queue work mistyped --topic jobs -n 1 -- true", cli.ExitFailed, "before they are due"},
		{"produce jobs --in 2h", cli.ExitFailed, "--max-delay DURATION"},
		{"queue alter q --max-delay 30d", cli.ExitOK, "now accepts due times up to 30d ahead"},
		{"queue alter q --max-delay 1d", cli.ExitOK, "already accepts due times up to 1d ahead\na waiting record keeps"},
		{"produce jobs --in 2", cli.ExitUsage, "must be a duration"},
		{"produce jobs --in 2h --at 09:00", cli.ExitUsage, "together"},
		{"produce jobs --at tomorrow", cli.ExitUsage, "must be a time"},
		{"produce jobs --at 2020-01-01", cli.ExitUsage, "check the date"},
		{"produce jobs --in 30d", cli.ExitOK, "wrote 1 record"},
		{"produce jobs --in 50ms", cli.ExitOK, "wrote 1 record"},
		{"queue work q -n 1 --output json -- true", cli.ExitOK, `"offset":1`},
		{"queue work q --until drained -- true", cli.ExitOK, "0 accepted"},
		{"queue describe q", cli.ExitOK, "scheduled: 1 record; the next is due at"},
		{"queue list", cli.ExitOK, "SCHEDULED"},
		{"queue list --output json", cli.ExitOK, `"scheduled": 1`},
		{"topic trim jobs --before end --dry-run", cli.ExitOK, "queues: q (1 scheduled record)"},
		{"topic alter jobs --set retention.bytes=1GiB", cli.ExitFailed, "share.schedule.protection=false"},
		{"queue alter q --scheduled=false", cli.ExitFailed, "turning scheduling off"},
		{"queue reset q --to end", cli.ExitFailed, "could skip scheduled records"},
		{"queue delete q", cli.ExitFailed, "scheduled records that are not due yet"},
		{"queue delete q", cli.ExitFailed, "`troupe queue delete q --force"},
		{"queue delete q", cli.ExitFailed, "`troupe queue describe q"},
		{"queue delete q --dry-run", cli.ExitOK, "0 unfinished records and 1 scheduled record, but only with --force"},
		{"queue alter q --scheduled=false --set share.schedule.protection=false", cli.ExitOK, "altered"},
		{"queue work q -n 1 --output json -- true", cli.ExitOK, `"offset":0`},

		{"topic create stamped --set message.timestamp.type=LogAppendTime", cli.ExitOK, "created"},
		{"queue create delayed --topic stamped --delay 1s", cli.ExitOK, "created"},
		{"produce stamped --in 50m", cli.ExitFailed, "would replace the due time"},

		// The queue has not examined the records of an added partition.
		{"topic create more", cli.ExitOK, "created"},
		{"queue create p --topic more --scheduled", cli.ExitOK, "created"},
		{"topic alter more --partitions 2", cli.ExitOK, ""},
		{"produce more --partition 1 --in 50m", cli.ExitOK, "wrote 1 record"},
		{"queue reset p --to end", cli.ExitFailed, "could skip scheduled records"},
		{"queue delete p --topic more", cli.ExitFailed, "scheduled records that are not due yet"},
		{"queue delete p --topic more", cli.ExitFailed, "`troupe queue delete p --topic more --force"},
		{"queue reset p --to start", cli.ExitOK, "reset queue p"},
		{"cluster settings --set deleted.topic.retention.ms=1d", cli.ExitOK, ""},
		{"topic delete more", cli.ExitOK, "deleted"},
		{"queue delete p", cli.ExitFailed, "in a deleted topic"},
		{"queue delete p --force", cli.ExitOK, "deleted queue p"},
	} {
		got := troupe(t, "job\n", append([]string{at}, strings.Fields(c.line)...)...)
		if got.code != c.code || !strings.Contains(got.out+got.problems, c.want) {
			t.Fatalf("troupe %s: exit %d\n%s%s\nwant exit %d with %q", c.line, got.code, got.out, got.problems, c.code, c.want)
		}
	}
}
