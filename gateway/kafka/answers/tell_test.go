package answers

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
)

// fact is one field of a response.
type fact struct {
	of    string // the structure, by the fields and elements that lead to it, or whole
	name  string
	value string // without spaces
}

// there is the value recorded for a structure whose fields all have their defaults.
const there = "there"

// whole is the name of the response's top-level structure.
const whole = "answer"

// flattener turns responses into facts. It omits fields with default values, which includes the
// fields of other versions. Elements are named and sorted by their keys, because Kafka's own order
// is that of its hash tables.
type flattener struct {
	broker *broker
	facts  []fact
	quorum bool // the response describes the metadata log, whose length is each broker's own
}

// connection is the field that is recorded if there is no response.
const connection = "Connection"

// flatten returns the facts of a response, or of what happened instead.
func (b *broker) flatten(resp kmsg.Response, err error) []fact {
	if err != nil {
		return []fact{{whole, connection, err.Error()}}
	}
	if joined, is := resp.(*kmsg.JoinGroupResponse); is && (joined.ErrorCode == 0 || joined.ErrorCode == kerr.MemberIDRequired.Code) {
		b.member = joined.MemberID
	}
	if resp, is := resp.(*kmsg.ConsumerGroupHeartbeatResponse); is && resp.MemberEpoch > 0 {
		b.epoch = resp.MemberEpoch
	}
	if resp, is := resp.(*kmsg.ShareGroupHeartbeatResponse); is && resp.MemberEpoch > 0 {
		b.epoch = resp.MemberEpoch
	}
	if resp, is := resp.(*kmsg.StreamsGroupHeartbeatResponse); is && resp.MemberEpoch > 0 {
		b.epoch = resp.MemberEpoch
	}
	t := flattener{broker: b, quorum: resp.Key() == kmsg.DescribeQuorum.Int16()}
	t.structure(whole, "", reflect.ValueOf(resp).Elem())
	return t.facts
}

func (t *flattener) add(of, name, value string) {
	t.facts = append(t.facts, fact{of, name, cmp.Or(strings.ReplaceAll(value, " ", "_"), `""`)})
}

// structure records a structure's own fields, except its key, and then those of its nested
// structures.
func (t *flattener) structure(of, key string, v reflect.Value) {
	standard := reflect.New(v.Type())
	standard.Interface().(interface{ Default() }).Default()
	var nested []func()
	for i := range v.NumField() {
		name, field := v.Type().Field(i).Name, v.Field(i)
		if name == "Version" || name == "UnknownTags" || name == key {
			continue
		}
		below := strings.TrimPrefix(of+"."+name, whole+".")
		switch {
		case name == "RecordBatches":
			nested = append(nested, func() { t.batches(of, field.Bytes()) })
		case field.Kind() == reflect.Struct:
			nested = append(nested, func() { t.structure(below, "", field) })
		case field.Kind() == reflect.Pointer && field.Elem().Kind() == reflect.Struct:
			nested = append(nested, func() { t.structure(below, "", field.Elem()) })
		case field.Kind() == reflect.Slice && field.Type().Elem().Kind() == reflect.Struct:
			nested = append(nested, func() { t.list(below, field) })
		case !reflect.DeepEqual(field.Interface(), standard.Elem().Field(i).Interface()):
			t.add(of, name, t.value(name, field))
		}
	}
	for _, flatten := range nested {
		flatten()
	}
}

// keys are the fields that name list elements, most likely first.
var keys = []string{"Topic", "TopicID", "ResourceName", "Name", "Partition", "Group", "GroupID", "MemberID", "User", "Key", "ApiKey", "NodeID", "Dir", "Mechanism", "Feature", "TransactionalID", "ReplicaID", "SubtopologyID"}

// hasOnlyID reports whether an element identifies its topic by id and leaves the name empty.
func hasOnlyID(v reflect.Value) bool {
	name, id := v.FieldByName("Topic"), v.FieldByName("TopicID")
	return name.Kind() == reflect.String && name.IsZero() && id.IsValid() && !id.IsZero()
}

func (t *flattener) list(of string, v reflect.Value) {
	type element struct {
		by, key string
		value   reflect.Value
	}
	elements := make([]element, v.Len())
	for i := range elements {
		elements[i] = element{"", strconv.Itoa(i), v.Index(i)}
		for _, key := range keys {
			if field := v.Index(i).FieldByName(key); field.IsValid() && (key != "Topic" || !hasOnlyID(v.Index(i))) {
				elements[i].by, elements[i].key = key, t.value(key, field)
				break
			}
		}
	}
	slices.SortStableFunc(elements, func(a, b element) int {
		x, errX := strconv.Atoi(a.key)
		y, errY := strconv.Atoi(b.key)
		if errX == nil && errY == nil {
			return cmp.Compare(x, y)
		}
		return cmp.Compare(a.key, b.key)
	})
	last, times := "", 0
	for _, e := range elements {
		times++
		if e.key != last {
			last, times = e.key, 1
		}
		name := fmt.Sprintf("%s[%s]", of, strings.ReplaceAll(e.key, " ", "_"))
		if times > 1 {
			name += fmt.Sprintf("#%d", times)
		}
		before := len(t.facts)
		t.structure(name, e.by, e.value)
		if len(t.facts) == before {
			t.add(name, there, "yes")
		}
	}
}

// value formats a field that is not a structure.
func (t *flattener) value(name string, v reflect.Value) string {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return "null"
		}
		return t.value(name, v.Elem())
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return strconv.Quote(string(v.Bytes()))
		}
		var all []string
		for i := range v.Len() {
			all = append(all, t.value(name, v.Index(i)))
		}
		return "[" + strings.Join(all, ",") + "]"
	case reflect.Int16:
		if strings.HasSuffix(name, "ErrorCode") {
			return errorName(int16(v.Int()))
		}
	case reflect.Uint16:
		return t.number(name, int64(v.Uint()))
	case reflect.Int32, reflect.Int64:
		return t.number(name, v.Int())
	case reflect.String:
		return t.text(name, v.String())
	case reflect.Array:
		return t.broker.nameOf(v.Interface().([16]byte))
	}
	return fmt.Sprint(v)
}

func errorName(code int16) string {
	if err := kerr.TypedErrorForCode(code); err != nil {
		return err.Message
	}
	return strconv.Itoa(int(code))
}

// thisYear is later than any time in a record here, and earlier than the clock.
var thisYear = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()

func (t *flattener) number(name string, n int64) string {
	text := strconv.FormatInt(n, 10)
	switch {
	case n < 0:
		return text
	case name == "LeaderEpoch", name == "ProducerID", name == "SessionID", name == "EndpointInformationEpoch", name == "FinalizedFeaturesEpoch", name == "Size", name == "TotalBytes", name == "UsableBytes":
		return "some"
	case name == "MemberEpoch", name == "Epoch", name == "GroupEpoch", name == "AssignmentEpoch": // clients only compare them
		return [...]string{"earlier", "current", "later"}[1+cmp.Compare(n, int64(t.broker.epoch))]
	case t.quorum && (name == "HighWatermark" || name == "LogEndOffset" || name == "Port"):
		return "some"
	case strings.HasSuffix(name, "Timestamp"), name == "LogAppendTime":
		if n > thisYear {
			return "now"
		}
	case name == "Port" && strings.HasSuffix(t.broker.address, ":"+text):
		return "this"
	}
	return text
}

func (t *flattener) text(name, text string) string {
	switch {
	case text == "":
		return ""
	case name == "ErrorMessage", name == "Documentation", name == "StatusDetail":
		return "a-sentence"
	case len(text) > 100:
		return fmt.Sprintf("%s..%d", text[:3], len(text))
	case text == t.broker.member:
		return "the-member"
	case name == "ClusterID", name == "Dir":
		return "some"
	case name == "Host" && strings.HasPrefix(t.broker.address, text+":"):
		return "this"
	}
	return text
}

// batches records the records of a fetch, one line per batch.
func (t *flattener) batches(of string, all []byte) {
	for i := 0; len(all) > 0; i++ {
		of := fmt.Sprintf("%s.Batches[%d]", of, i)
		h, err := batch.ParseHeader(all)
		if err != nil || h.Size() > len(all) {
			t.add(of, "Cut", "yes")
			return
		}
		t.add(of, "Offsets", fmt.Sprintf("%d-%d", h.BaseOffset, h.NextOffset()-1))
		t.add(of, "Codec", h.Codec().String())
		if h.AppendTime() {
			t.add(of, "AppendTime", "yes")
		}
		t.add(of, "Newest", t.number("Timestamp", int64(h.MaxTimestamp)))
		if h.Idempotent() {
			t.add(of, "Producer", fmt.Sprintf("%d/%d/%d", h.Producer, h.Epoch, h.FirstSequence))
		}
		records, err := batch.Decode(nil, all[:h.Size()], 1<<20)
		if err != nil {
			t.add(of, "Damaged", err.Error())
			return
		}
		var values []string
		for _, r := range records {
			values = append(values, string(r.Value))
		}
		t.add(of, "Values", strings.Join(values, ","))
		all = all[h.Size():]
	}
}
