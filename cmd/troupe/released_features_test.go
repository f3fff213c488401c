package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/dev/released/kafkaview"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

// TestReleasedFeatures starts brokers on what feature levels 9, 19 and 25 left after kill -9: a journal, a
// compacted topic, transactions and a queue.
func TestReleasedFeatures(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	sizes := map[string]int{"features-one": 1, "features-three": 3, "history-three": 3, "deletions-three": 3}
	for name, count := range sizes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			directory, archives := t.TempDir(), filepath.Join("..", "dev", "released", "directories")
			unpack(t, filepath.Join(archives, name+".tar.gz"), directory)
			if journals, _ := filepath.Glob(filepath.Join(directory, "1", "data", "journal-*")); len(journals) == 0 {
				t.Fatal("the archive has no journal")
			}
			written, err := os.ReadFile(filepath.Join(archives, name+".txt"))
			if err != nil {
				t.Fatal(err)
			}
			login := []string{"--user", "ann", "--password-file", filepath.Join(directory, "ann")}
			var kafka []string
			brokers := inheritWith(t, directory, count, login, func() []string {
				kafka = append(kafka, freeAddress(t))
				return []string{"--kafka", kafka[len(kafka)-1]}
			})
			at := append([]string{"--broker", brokers[0].Gateway}, login...)
			awaitOutput(t, fmt.Sprintf("\nfeature level %d\n", catalog.NewestLevel), at, "cluster", "status")
			view, err := kafkaview.Report(t.Context(), kafka[0], "ann", "correct horse")
			if err != nil {
				t.Fatal(err)
			}
			now := account(t, brokers[0].Gateway, login...) + users(t, brokers[0].Gateway, login...) + view
			if diff := cmp.Diff(strings.Split(string(written), "\n"), strings.Split(now, "\n")); diff != "" {
				t.Fatalf("(-then +now):\n%s", diff)
			}
			continueReleasedFeatures(t, at)
			switch name {
			case "history-three":
				continueReleasedHistory(t, at)
			case "deletions-three":
				continueReleasedDeletions(t, at)
			}
		})
	}
}

// TestReleasedBackupRestores restores the backups of feature levels 9, 19 and 25, on one broker and on three.
func TestReleasedBackupRestores(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, name := range []string{"features-one", "history-three", "deletions-three"} {
		for _, count := range []int{1, 3} {
			t.Run(fmt.Sprint(name, " on ", count), func(t *testing.T) {
				c := unpackCluster(t, name)
				backup, at := filepath.Join(c.directory, "backup"), []string{"--broker", cluster(t, count)[0].Gateway}
				must(t, "", "backup", "verify", backup)
				must(t, "", append([]string{"restore", backup, "--accept-new-readers"}, at...)...)
				continueReleasedFeatures(t, at)
			})
		}
	}
}

// continueReleasedHistory checks what feature levels 17 to 19 have stored.
func continueReleasedHistory(t *testing.T, at []string) {
	t.Helper()
	for _, c := range []struct{ line, want string }{
		{"topic describe __catalog --output json", `"log_start": [1-9]`},
		{"cluster settings", `oidc.audience_claim +client_id`},
		{"cluster settings", `oidc.fallback_user_claim +azp`},
		{"cluster settings", `auto.demotion.enable +false`},
		{"cluster nodes --output json", `"cause": "operator"`},
		{"topic create deleted", "deleted"},
	} {
		if got := must(t, "", slices.Concat(strings.Fields(c.line), at)...); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("troupe %s does not print %s:\n%s", c.line, c.want, got)
		}
	}
}

// continueReleasedDeletions undeletes what feature level 25 has deleted, and writes to what it has renamed.
func continueReleasedDeletions(t *testing.T, at []string) {
	t.Helper()
	run := func(in, line string) string { return must(t, in, slices.Concat(strings.Fields(line), at)...) }
	for _, suffix := range []string{"-1", "-2"} {
		run("", "topic undelete orders"+suffix)
		for topic, want := range map[string]string{"renamed": "first\nnew\n", "orders": "second\nnew\n"} {
			run("new\n", "produce "+topic+suffix)
			if got := run("", "consume "+topic+suffix+" --until end"); got != want {
				t.Errorf("%s has %q, want %q", topic+suffix, got, want)
			}
		}
	}
}

// continueReleasedFeatures checks the topics and the queue of the features archives, and uses them.
func continueReleasedFeatures(t *testing.T, at []string) {
	t.Helper()
	for _, c := range []struct{ in, line, want string }{
		{"", `consume table --until end --format %o:%k=%v,`, "2:c=1,3:a=2,4:b=,6:c=2,"},
		{"fourth\n", "produce ledger --transaction clerk", ""},
		{"", "consume ledger --until end --format %o:%v,", "0:first,1:second,5:third,7:fourth,"},
		{"", "consume jobs.dead --until end --format %k=%v,", "b=bad,"},
	} {
		if got := must(t, c.in, slices.Concat(strings.Fields(c.line), at)...); c.want != "" && got != c.want {
			t.Errorf("troupe %s prints %q, want %q", c.line, got, c.want)
		}
	}
	work := slices.Concat([]string{"queue", "work", "mail", "--until", "drained"}, at, []string{"--", "cat"})
	if got := must(t, "", work...); strings.TrimSpace(got) != "waiting" {
		t.Errorf("the queue delivers %q, want only its unfinished record", got)
	}
}
