package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/released"
	"troupe/cmd/dev/released/kafkaview"
	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/cmd/troupe/local"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// archivedCluster runs current brokers on an archive whose administrator is ann.
type archivedCluster struct {
	t               *testing.T
	name, directory string
	brokers         []*local.Process
	kafka           []string
}

func unpackCluster(t *testing.T, name string) *archivedCluster {
	c := &archivedCluster{t: t, name: name, directory: t.TempDir()}
	unpack(t, filepath.Join("..", "dev", "released", "directories", name+".tar.gz"), c.directory)
	return c
}

// start starts or restarts the first brokers, and waits for a feature level.
func (c *archivedCluster) start(count int, level id.Level, flags ...string) {
	c.t.Helper()
	for _, b := range c.brokers {
		b.Kill()
	}
	c.kafka = nil
	c.brokers = startInherited(c.t, c.directory, count, func() []string {
		c.kafka = append(c.kafka, freeAddress(c.t))
		return slices.Concat(flags, []string{"--kafka", c.kafka[len(c.kafka)-1]})
	})
	c.awaitLevel(level)
}

func (c *archivedCluster) awaitLevel(level id.Level) {
	c.t.Helper()
	awaitOutput(c.t, fmt.Sprintf(`"feature_level": %d,`, level), c.at(), "cluster", "status", "--output", "json")
}

func (c *archivedCluster) login() []string {
	return []string{"--user", "ann", "--password-file", filepath.Join(c.directory, "ann")}
}

func (c *archivedCluster) at() []string { return append(c.login(), "--broker", c.brokers[0].Gateway) }

func (c *archivedCluster) secret() string { return filepath.Join(c.directory, "1", "data", "secret") }

func (c *archivedCluster) run(in, line string) string {
	c.t.Helper()
	return must(c.t, in, slices.Concat(c.at(), strings.Fields(line))...)
}

// want checks that the output of a command matches a regular expression.
func (c *archivedCluster) want(line, pattern string) {
	c.t.Helper()
	if got := c.run("", line); !regexp.MustCompile(pattern).MatchString(got) {
		c.t.Errorf("troupe %s does not print %s:\n%s", line, pattern, got)
	}
}

// wantListing compares the cluster with the archive's listing, once retention has run.
func (c *archivedCluster) wantListing() {
	c.t.Helper()
	written, err := os.ReadFile(filepath.Join("..", "dev", "released", "directories", c.name+".txt"))
	if err != nil {
		c.t.Fatal(err)
	}
	awaitRetention(c.t, c.at())
	view, err := kafkaview.Report(c.t.Context(), c.kafka[0], "ann", "correct horse")
	if err != nil {
		c.t.Fatal(err)
	}
	t, gateway, login := c.t, c.brokers[0].Gateway, c.login()
	now := account(t, gateway, login...) + users(t, gateway, login...) + view + accountOf(t, released.Services, gateway, login)
	if diff := cmp.Diff(strings.Split(string(written), "\n"), strings.Split(now, "\n")); diff != "" {
		t.Fatalf("(-then +now):\n%s", diff)
	}
}

// fillBucket uploads the archive's objects, and returns the keys of the segments.
func (c *archivedCluster) fillBucket(store objectstore.Store) (segments []string) {
	c.t.Helper()
	objects := os.DirFS(filepath.Join(c.directory, "bucket"))
	err := fs.WalkDir(objects, ".", func(key string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(objects, key)
		if err != nil {
			return err
		}
		if strings.HasSuffix(key, ".segment") {
			segments = append(segments, key)
		}
		return store.Put(c.t.Context(), key, bytes.NewReader(content), int64(len(content)))
	})
	if err != nil || len(segments) == 0 {
		c.t.Fatalf("the archive has the segments %q: %v", segments, err)
	}
	return segments
}

// TestReleasedBuckets starts brokers on what feature levels 15 and 30 left on the disks and in the
// bucket. Neither the upgrade nor a restart may delete, move or redeliver anything.
func TestReleasedBuckets(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	server := s3test.Start(t)
	endpoint := "--s3-endpoint=" + server.Endpoint
	for name, count := range map[string]int{"platform-one": 1, "consumers-three": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, store := unpackCluster(t, name), server.Open(t, name)
			segments := c.fillBucket(store)
			c.start(count, catalog.NewestLevel, endpoint)
			if name == "consumers-three" { // its bucket knows where the brokers ran
				must(t, "", "tier", "takeover", "--secret-file", c.secret(), "--broker", c.brokers[0].Gateway)
			}
			c.wantListing()
			c.start(count, catalog.NewestLevel, endpoint)
			c.wantListing()

			c.run("new\n", "produce tiered")
			continueReleasedFeatures(t, c.at())
			c.continueSchemas()
			if name == "consumers-three" {
				c.want("group describe counter --output json", `(?s)"kind": "streams".*"process": "process"`)
				c.want("cluster rebalance --dry-run --output json", `"moves": \[\]`)
				c.continueConsumers(-1) // an offset would make a consumer that starts at the end repeat records
			}
			awaitOutput(t, `"end": 2`, c.at(), "topic", "describe", "tiered", "--output", "json")
			c.want("consume tiered --until end", "^only in the bucket\nnew\n$")
			c.run("", "tier verify tiered "+endpoint)
			for _, key := range segments {
				if found, err := store.List(t.Context(), key); err != nil || len(found) != 1 {
					t.Errorf("the bucket lacks %s: %v", key, err)
				}
			}
		})
	}
}

// TestReleasedPlatformBackupsRestore restores the backups in formats 5 and 6, on one broker and on three.
func TestReleasedPlatformBackupsRestore(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, test := range []struct {
		name            string
		format, brokers int
	}{{"platform-one", 5, 1}, {"platform-one", 5, 3}, {"consumers-three", 6, 1}, {"consumers-three", 6, 3}} {
		name, format := test.name, test.format
		t.Run(fmt.Sprint(name, " on ", test.brokers), func(t *testing.T) {
			c := unpackCluster(t, name)
			backup := filepath.Join(c.directory, "backup")
			manifests, _ := filepath.Glob(filepath.Join(backup, "manifests", "*")) // the pattern is valid
			manifest, err := os.ReadFile(slices.Max(manifests))
			if err != nil || !regexp.MustCompile(fmt.Sprintf(`"format": ?%d,`, format)).Match(manifest) {
				t.Fatalf("the backup does not have format %d: %.100s: %v", format, manifest, err)
			}
			first := cluster(t, test.brokers, "--kafka", "127.0.0.1:0", "--secret-file", c.secret())[0]
			c.brokers, c.kafka = []*local.Process{first.Process}, []string{first.Kafka}
			must(t, "", "backup", "verify", backup)
			must(t, "", "restore", backup, "--no-tiering", "--broker", first.Gateway, "--secret-file", c.secret())
			continueReleasedFeatures(t, c.at())
			c.continueSchemas()
			c.want("consume tiered --until end", "^only in the bucket\n$")
			c.want("quota list", `(?s)export.*ben|ben.*export`)
			if name == "consumers-three" {
				c.continueConsumers(0) // a restore prefers rereading to skipping
			}
		})
	}
}

// continueSchemas writes a record with a stored schema, and decodes it with the earlier ones.
func (c *archivedCluster) continueSchemas() {
	c.t.Helper()
	c.run(`{"n":3,"s":"three"}`, "produce typed --schema typed-value")
	c.want("consume typed --until end --decode", `^{"n":1}\n{"n":2,"s":"two"}\n{"n":3,"s":"three"}\n$`)
}

// continueConsumers checks that the queues and the group of consumers-three continue where they were.
// uncommitted is the group's offset in the partitions in which it has never committed.
func (c *archivedCluster) continueConsumers(uncommitted int64) {
	c.t.Helper()
	for _, queue := range []string{"dropping", "keeping", "reminders", "workers"} {
		c.want("queue work "+queue+" --until drained -- cat", `^waiting\s*$`)
	}
	c.want("queue describe reminders --output json", `"scheduled": 1,`)
	c.want("consume tasks.dead --until end", "^65\n1\n$")

	kafka, err := kafkaview.Connect(c.kafka[0], "ann", "correct horse")
	if err != nil {
		c.t.Fatal(err)
	}
	defer kafka.Close()
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group, request.Topics = "billing", []kmsg.OffsetFetchRequestTopic{{Topic: "events", Partitions: []int32{0, 1, 2}}}
	response, err := request.RequestWith(c.t.Context(), kafka)
	if err != nil || len(response.Topics) != 1 {
		c.t.Fatalf("%+v: %v", response, err)
	}
	got := map[int32]int64{}
	for _, p := range response.Topics[0].Partitions {
		got[p.Partition] = p.Offset
	}
	if diff := cmp.Diff(map[int32]int64{0: 1, 1: uncommitted, 2: uncommitted}, got); diff != "" {
		c.t.Errorf("offsets of the group (-want +got):\n%s", diff)
	}
}
