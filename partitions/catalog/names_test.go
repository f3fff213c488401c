package catalog

import (
	"errors"
	"strings"
	"testing"

	"troupe/partitions/id"
)

// The error names the whole invalid character, not one byte of it.
func TestNamesAreRefusedByCharacter(t *testing.T) {
	for name, want := range map[id.Topic]string{"Ümlaut": "character 'Ü'", "my topic": "character ' '", "a\r": `character '\r'`, "a\xff": "character '\ufffd'"} {
		if err := validName(name, NewestLevel); !errors.Is(err, ErrInvalidName) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", name, err, want)
		}
	}
	if err := validName("a.B_c-9", NewestLevel); err != nil {
		t.Error(err)
	}
}

func TestReservedNames(t *testing.T) {
	free := []id.Topic{"__debezium-heartbeat.orders", "__", "__catalog2", "__groups.old", "__Troupe", "__remote_log_metadata"}
	reserved := []id.Topic{
		"__catalog", "__groups", "__transactions", "__troupe", "__troupe.shares",
		"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata",
	}
	s := booted(t)
	s.want(Raise{Level: KafkaParity - 1}, nil)
	for _, name := range append(free, reserved...) { // brokers of earlier releases reject them all
		s.want(topic(name, 1), ErrInvalidName)
	}
	s.want(Raise{Level: KafkaParity}, nil)
	for _, name := range reserved {
		s.want(topic(name, 1), ErrInvalidName)
	}
	for _, name := range free {
		s.want(DeleteTopic{Topic: s.want(topic(name, 1), nil).Topic.ID}, nil)
	}
}
