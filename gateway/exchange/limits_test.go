package exchange

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

func TestDefaultsAreComplete(t *testing.T) {
	if err := (Limits{}).Validate(); err != nil {
		t.Errorf("the defaults: %v", err)
	}
	l := reflect.ValueOf(Limits{}.WithDefaults())
	for i := range l.NumField() {
		if l.Field(i).IsZero() {
			t.Errorf("%s has no default", l.Type().Field(i).Name)
		}
	}
}

// Changing any field of Limits changes exactly one limit in the Hello response.
func TestEveryLimitIsTold(t *testing.T) {
	base := Limits{}.WithDefaults()
	base.FetchBytes = 1000 // below the maximum, so that it can change alone
	for i := range reflect.TypeOf(base).NumField() {
		l := base
		field := reflect.ValueOf(&l).Elem().Field(i)
		step := int64(1)
		if field.Type() == reflect.TypeFor[time.Duration]() {
			step = int64(time.Second)
		}
		field.SetInt(field.Int() + step)
		before, after := base.Told(), l.Told()
		changed := 0
		for k, f := range before.Fields() {
			if *f.Value != *after.Fields()[k].Value {
				changed++
			}
		}
		if changed != 1 {
			t.Errorf("%s changes %d of what Hello tells", reflect.TypeOf(base).Field(i).Name, changed)
		}
	}
}

func TestLimitsThatContradict(t *testing.T) {
	for _, c := range []struct {
		limits   Limits
		wantText string
	}{
		{Limits{FrameBytes: 2000}, "the Hello frame size"},
		{Limits{FrameBytes: 5 << 20}, "batch_bytes"},
		{Limits{FrameBytes: 2 << 30, InflightBytes: 2 << 30, InflightBytesInAll: 2 << 30}, "the maximum frame size"},
		{Limits{DecompressedBytes: 1 << 20}, "decompressed_bytes"},
		{Limits{RecordHeaders: protocol.MaxHeaders + 1}, "record_headers"},
		{Limits{BatchHeaders: 10}, "batch_headers"},
		{Limits{InflightBytes: 1 << 20}, "must not exceed inflight_bytes "},
		{Limits{InflightBytesInAll: 16 << 20}, "inflight_bytes_in_all"},
		{Limits{ParkedFetches: 5, ParkedFetchesInAll: 4}, "parked_fetches_in_all"},
		{Limits{Topics: catalog.MaxTopics + 1}, "topics"},
		{Limits{TopicPartitions: catalog.MaxPartitions + 1}, "topic_partitions"},
		{Limits{Partitions: catalog.MaxPartitionsInAll + 1}, "cluster_partitions"},
		{Limits{Connections: -1}, "invalid value -1 for connections:"},
		{Limits{IdleTime: -time.Second}, "idle_ms"},
		{Limits{FetchBytes: -5}, "fetch_bytes"},
	} {
		if err := c.limits.Validate(); !errors.Is(err, ErrLimits) || !strings.Contains(err.Error(), c.wantText) {
			t.Errorf("%+v: %v, expected %q", c.limits, err, c.wantText)
		}
	}
	small := Limits{FrameBytes: 3 << 20, BatchBytes: 1 << 20, Connections: 10, Partitions: 5}
	if err := small.Validate(); err != nil {
		t.Errorf("a small broker: %v", err)
	}
}

// A limit that is set applies, and the defaults of the others make room for the largest batch it allows.
func TestDefaultsFollowWhatIsSet(t *testing.T) {
	const mib = 1 << 20
	type sizes struct{ batch, frame, decompressed, fetch, inAll int }
	for _, c := range []struct {
		name   string
		limits Limits
		want   sizes
	}{
		{"nothing", Limits{}.WithDefaults(), sizes{64, 66, 64, 6, 256}},
		{"batch_bytes", Limits{BatchBytes: 4 * mib}.WithDefaults(), sizes{4, 8, 32, 6, 256}},
		{"frame_bytes", Limits{FrameBytes: 8 * mib}.WithDefaults(), sizes{6, 8, 32, 6, 256}},
		{"large frame_bytes", Limits{FrameBytes: 32 * mib}.WithDefaults(), sizes{30, 32, 32, 30, 256}},
		{"decompressed_bytes", Limits{DecompressedBytes: 4 * mib}.WithDefaults(), sizes{4, 8, 4, 6, 256}},
		{"inflight_bytes", Limits{InflightBytes: 8 * mib}.WithDefaults(), sizes{6, 8, 32, 6, 256}},
		{"inflight_bytes_in_all", Limits{InflightBytesInAll: 40 * mib}.WithDefaults(), sizes{6, 8, 32, 6, 40}},
		{"much memory", Limits{}.FitInto(1 << 30), sizes{64, 66, 64, 6, 256}},
		{"little memory", Limits{}.FitInto(60 * mib), sizes{26, 28, 32, 6, 60}},
		{"hardly any memory", Limits{}.FitInto(mib), sizes{6, 8, 32, 6, 40}},
		{"batch_bytes and little memory", Limits{BatchBytes: 40 * mib}.FitInto(mib), sizes{40, 42, 40, 6, 74}},
	} {
		l := c.limits
		got := sizes{l.BatchBytes / mib, l.FrameBytes / mib, l.DecompressedBytes / mib, l.FetchBytes / mib, l.InflightBytesInAll / mib}
		if got != c.want {
			t.Errorf("%s: %+v MiB, want %+v", c.name, got, c.want)
		}
		if err := l.Validate(); err != nil || l.WithDefaults() != l {
			t.Errorf("%s: not stable: %v", c.name, err)
		}
	}
}
