package kafka

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/kafka/internal/shape"
)

// fill gives every field of a structure something to encode: two elements for each list, and an
// unknown tagged field.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Struct:
		if tags, ok := v.Addr().Interface().(*kmsg.Tags); ok {
			tags.Set(99, []byte("later"))
			return
		}
		for i := range v.NumField() {
			if v.Type().Field(i).Name != "Version" {
				fill(v.Field(i))
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range 2 {
			fill(v.Index(i))
		}
	case reflect.String:
		v.SetString("ab")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(1)
	}
}

// A row's shape must cover exactly the bytes that kmsg encodes in each version, and must reject
// every truncation.
func TestShapes(t *testing.T) {
	for _, a := range apis {
		for version := a.minVersion; version <= a.maxVersion; version++ {
			t.Run(fmt.Sprintf("%s/%d", a.name, version), func(t *testing.T) {
				r := kmsg.RequestForKey(a.key)
				fill(reflect.ValueOf(r).Elem())
				r.SetVersion(version)
				if r.IsFlexible() != (version >= a.flexible) {
					t.Fatalf("kmsg says of flexible: %v", r.IsFlexible())
				}
				body := r.AppendTo(nil)
				if _, ok := shape.Walk(body, version, version >= a.flexible, a.shape); !ok {
					t.Fatalf("the whole body of %d bytes is rejected", len(body))
				}
				for cut := range body {
					if _, ok := shape.Walk(body[:cut], version, version >= a.flexible, a.shape); ok {
						t.Errorf("%d of %d bytes pass", cut, len(body))
					}
				}
				for at := range body { // kmsg trusts the count of tags, also in nested structures
					if wrong := bytes.Clone(body); bytes.HasPrefix(body[at:], []byte("\x63\x05later")) {
						wrong[at+1] = 0xff
						if _, ok := shape.Walk(wrong, version, version >= a.flexible, a.shape); ok {
							t.Errorf("a tag at %d of %d bytes passes unseen", at, len(body))
						}
					}
				}
			})
		}
	}
}

// Walk rejects impossible lengths and counts, on which kmsg would spend gigabytes or minutes.
func TestWalkTakesNoLengthOnTrust(t *testing.T) {
	many := binary.AppendUvarint(nil, math.MaxUint32)
	for name, c := range map[string]struct {
		shape    []field
		flexible bool
		body     []byte
	}{
		"list":            {[]field{list(fixed(1))}, false, []byte{0x7f, 0xff, 0xff, 0xff, 1, 2}},
		"text":            {[]field{text}, false, []byte{0x7f, 0xff, 1}},
		"below null":      {[]field{text}, false, []byte{0xff, 0xfe, 1}},
		"bytes":           {[]field{blob}, false, []byte{0x7f, 0xff, 0xff, 0xff, 1}},
		"compact list":    {[]field{list(fixed(1))}, true, many},
		"tags":            {nil, true, many},
		"length of a tag": {nil, true, append([]byte{1, 0}, many...)},
		"tags in a tag":   {[]field{tagged(7, fixed(1))}, true, append([]byte{1, 7, byte(1 + len(many)), 0}, many...)},
	} {
		if _, ok := shape.Walk(c.body, 0, c.flexible, c.shape); ok {
			t.Errorf("%s: passes", name)
		}
	}
}

func FuzzWalk(f *testing.F) {
	for _, a := range apis {
		r := kmsg.RequestForKey(a.key)
		fill(reflect.ValueOf(r).Elem())
		r.SetVersion(a.maxVersion)
		f.Add(a.key, a.maxVersion, r.AppendTo(nil))
	}
	f.Fuzz(func(t *testing.T, key, version int16, body []byte) {
		for _, a := range apis {
			if a.key != key || version < a.minVersion || version > a.maxVersion {
				continue
			}
			elements, ok := shape.Walk(body, version, version >= a.flexible, a.shape)
			if !ok {
				return
			}
			if elements > 3*len(body) {
				t.Errorf("%d elements in %d bytes", elements, len(body))
			}
			r := kmsg.RequestForKey(a.key)
			r.SetVersion(version)
			_ = r.ReadFrom(body) // returns, soon and with little memory
		}
	})
}
