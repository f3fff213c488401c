package released

import (
	"path/filepath"
	"strings"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// continueStandby lets a release copy a queue and a group's offset, and delete a topic after its
// cut-over. This version must keep following the source, and take over from it.
func continueStandby(t *testing.T, p platform, release Release, level int) {
	released, data := newReleasedCLI(t, release), filepath.Join(t.TempDir(), "data")
	source := &brokerProcess{t: t, program: p.current, address: released.broker.Addr()}
	setOffset := func(offset id.Offset) {
		t.Helper()
		offsets := map[string]map[int32]id.Offset{"orders": {0: offset}}
		if _, err := released.client.SetGroupOffsets(t.Context(), "team", offsets); err != nil {
			t.Fatal(err)
		}
	}
	source.run("", "topic create retired")
	source.run("a\nb\n", "produce orders")
	source.run("", "queue create mail --topic orders")
	source.run("", "queue work mail --until drained -- cat")
	source.run("c\n", "produce orders")
	setOffset(2)
	from := " --from " + released.broker.KafkaAddr()

	b := startBroker(t, released.program, data, 3, level, p.store)
	b.run("", "migrate run --until-caught-up"+from)
	b.run("", "migrate cutover --producers-stopped --topic retired"+from)
	b.run("", "topic delete retired")
	b.kill()

	b = startBroker(t, p.current, data, 3, int(catalog.NewestLevel), p.store)
	if got := b.run("", "queue list"); !strings.Contains(got, "mail") {
		t.Errorf("the queue is lost:\n%s", got)
	}
	setOffset(1) // Only an offset that is recorded as a copy follows a rewind.
	b.run("", "migrate run --until-caught-up"+from)
	if got := b.run("", "topic list"); strings.Contains(got, "retired") {
		t.Errorf("the deleted topic was copied again:\n%s", got)
	}
	b.run("", "migrate cutover --producers-stopped --topic orders"+from)
	for line, want := range map[string]string{
		"consume orders --group team -n 1": "b", "queue work mail --until drained -- cat": "c",
	} {
		if got := strings.TrimSpace(b.run("", line)); got != want {
			t.Errorf("troupe %s prints %q, want %q", line, got, want)
		}
	}
}
