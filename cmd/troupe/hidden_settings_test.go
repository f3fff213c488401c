package main

import (
	"encoding/json"
	"strings"
	"testing"

	topiccmd "troupe/cmd/troupe/internal/command/topic"
	"troupe/gateway/troupetest"
)

func TestHiddenSettingsAreNotShownAsDefaults(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithUser("ann", "a long test password", "all"))
	password := privateFile(t, "password", []byte("a long test password"))
	run := func(line string) string {
		t.Helper()
		return must(t, "", append(strings.Fields(line), "--broker", b.Addr(), "--user", "ann", "--password-file", password)...)
	}
	describe := func() (topic topiccmd.JSONTopic) {
		t.Helper()
		if err := json.Unmarshal([]byte(run("topic describe orders --output json")), &topic); err != nil {
			t.Fatal(err)
		}
		return topic
	}
	run("topic create orders --set retention.ms=1d --set max.message.bytes=2MiB")
	if topic := describe(); topic.SettingsHidden || len(topic.Settings) == 0 {
		t.Errorf("with describe-configs: %+v", topic)
	}

	run("acl deny ann describe-configs topic:orders")
	if topic := describe(); !topic.SettingsHidden || len(topic.Settings) != 0 || len(topic.Partitions) == 0 {
		t.Errorf("without describe-configs: %+v", topic)
	}
	if out := run("topic describe orders"); strings.Contains(out, "retention") || !strings.Contains(out, "settings hidden") {
		t.Errorf("topic describe:\n%s", out)
	}
	for line, want := range map[string]string{
		"topic alter orders --set retention.ms=2d":     "retention.ms hidden 172800000",
		"topic alter orders --unset max.message.bytes": "max.message.bytes hidden default",
	} {
		if out := strings.Join(strings.Fields(run(line)), " "); !strings.HasSuffix(out, "NEW VALUE "+want) {
			t.Errorf("troupe %s: %q, want the one row %q", line, out, want)
		}
	}
}
