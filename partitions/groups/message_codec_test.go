package groups

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"troupe/partitions"
)

var requests = []Request{
	new(ClassicJoin), new(ClassicSync), new(ClassicBeat), new(Beat), new(Leave), new(CommitOffsets), new(FetchOffsets), new(Describe), new(List),
	new(Delete), new(DeleteOffsets), new(CommitInTransaction), new(EndTransaction), new(ShareBeat), new(CopyOffsets),
	new(StreamsBeat), new(FetchSubscriptions),
}

// fill sets every field that is not an error, so that a codec that omits one is caught.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			name := v.Type().Field(i).Name // these depend on the kind: see TestRackBytes, TestStreamsBytes and TestAwayBytes
			if name != "Application" && name != "Thread" && name != "Away" && (v.Type() != reflect.TypeFor[Member]() || name != "Rack") {
				fill(v.Field(i))
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0))
		fill(v.Index(1))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.String:
		v.SetString("ü")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Interface:
		if v.Type() == reflect.TypeFor[error]() {
			v.Set(reflect.ValueOf(ErrGroupInUse))
		}
	default:
		if v.CanInt() {
			v.SetInt(3)
		} else {
			v.SetUint(2)
		}
	}
}

func TestMessagesSurviveTheirCodec(t *testing.T) {
	for _, q := range requests {
		fill(reflect.ValueOf(q).Elem())
		if end, is := q.(*EndTransaction); is { // the other fields are not sent
			end.Marker = partitions.Marker{Producer: 3, Number: 4, Commit: true}
		}
		got, err := DecodeRequest(EncodeRequest(q))
		if diff := cmp.Diff(q, got); diff != "" || err != nil {
			t.Errorf("%T: %v %s", q, err, diff)
		}
		a := q.Refuse(nil)
		fill(reflect.ValueOf(a).Elem())
		answer, err := DecodeAnswer(q, EncodeAnswer(a), a.Refused())
		if diff := cmp.Diff(a, answer, cmpopts.EquateErrors()); diff != "" || err != nil {
			t.Errorf("%T: %v %s", a, err, diff)
		}
		if _, err := DecodeAnswer(q, []byte{255}, nil); !errors.Is(err, partitions.ErrMalformed) {
			t.Errorf("%T: what is no answer gives %v", a, err)
		}
	}
}

// FuzzMessages checks that a decoded message encodes to the same bytes.
func FuzzMessages(f *testing.F) {
	f.Add(EncodeRequest(&Beat{Rack: "r"}))
	f.Add(EncodeAnswer(&Described{Group: Group{Members: rackChange.Put}}))
	f.Add(EncodeAnswer(ask[*Described](withStreamsGroup(f), &Describe{Group: "g"})))
	for _, q := range requests {
		f.Add(EncodeRequest(q))
		f.Add(EncodeAnswer(q.Refuse(nil)))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if q, err := DecodeRequest(b); err == nil && !bytes.Equal(EncodeRequest(q), b) {
			t.Errorf("%x was read as %+v", b, q)
		}
		for _, q := range requests {
			if a, err := DecodeAnswer(q, b, nil); err == nil && !bytes.Equal(EncodeAnswer(a), b) {
				t.Errorf("%x was read as %+v", b, a)
			}
		}
	})
}
