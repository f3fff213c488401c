package kafka

import (
	"reflect"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstError returns the first error code in a response, and the topic that it belongs to, if the
// response names it. It uses reflection, so that no handler has to report its errors. Successful
// produces and all fetches are encoded without kmsg, and do not come here.
func firstError(r kmsg.Response) (code int16, topic string) {
	v := reflect.ValueOf(r).Elem()
	layout, ok := errorLayouts.Load(v.Type())
	if !ok {
		layout, _ = errorLayouts.LoadOrStore(v.Type(), newErrorLayout(v.Type()))
	}
	return layout.(*errorLayout).find(v)
}

// errorLayouts caches the *errorLayout of each response type.
var errorLayouts sync.Map

// errorLayout says where a struct has error codes.
type errorLayout struct {
	code, topic int // indexes of fields, or -1
	lists       []errorList
}

// errorList is a field with a slice of structs that have error codes.
type errorList struct {
	field   int
	element *errorLayout
}

func newErrorLayout(t reflect.Type) *errorLayout {
	l := &errorLayout{code: -1, topic: -1}
	for i := range t.NumField() {
		switch f := t.Field(i); {
		case f.Name == "ErrorCode" && f.Type.Kind() == reflect.Int16:
			l.code = i
		case f.Name == "Topic":
			l.topic = i
		case f.Type == reflect.TypeFor[[]kmsg.MetadataResponseTopicPartition]():
			// These codes describe partitions. The request has not failed.
		case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
			if element := newErrorLayout(f.Type.Elem()); element.code >= 0 || len(element.lists) > 0 {
				l.lists = append(l.lists, errorList{i, element})
			}
		}
	}
	return l
}

func (l *errorLayout) find(v reflect.Value) (code int16, topic string) {
	if l.code >= 0 {
		code = int16(v.Field(l.code).Int())
	}
	for _, list := range l.lists {
		elements := v.Field(list.field)
		for i, n := 0, elements.Len(); i < n && code == codeNone; i++ {
			code, topic = list.element.find(elements.Index(i))
		}
	}
	if code != codeNone && l.topic >= 0 {
		if name := reflect.Indirect(v.Field(l.topic)); name.Kind() == reflect.String {
			topic = name.String()
		}
	}
	return code, topic
}
