package config

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func loadListeners(listeners, advertised string) (*Effective, error) {
	return Load(Sources{Environment: []string{
		"TROUPE_KAFKA_LISTENERS=" + listeners, "TROUPE_KAFKA_ADVERTISE_LISTENERS=" + advertised,
	}})
}

func TestKafkaListeners(t *testing.T) {
	e, err := loadListeners("Outside=0.0.0.0:19092, inside=[::1]:9093", "OUTSIDE=localhost:19092")
	if err != nil {
		t.Fatal(err)
	}
	want := []KafkaListener{{"", DefaultKafka, ""}, {"inside", "[::1]:9093", ""}, {"outside", "0.0.0.0:19092", "localhost:19092"}}
	if got := e.Kafka.All(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestInvalidKafkaListeners(t *testing.T) {
	for _, test := range []struct{ listeners, advertised, want string }{
		{"0.0.0.0:9092", "", "NAME=HOST:PORT"},
		{"PLAINTEXT://0.0.0.0:9092", "", "NAME=HOST:PORT"},
		{"a=:1,", "", "NAME=HOST:PORT"},
		{"a=h:99999", "", "NAME=HOST:PORT"},
		{"=h:1", "", "invalid listener name"},
		{"a.b=h:1", "", "invalid listener name"},
		{"a=h:1,A=h:2", "", "given twice"},
		{"a=:1,b=:2,c=:3,d=:4,e=:5,f=:6,g=:7,h=:8,i=:9", "", "at most 8"},
		{"a=h:1", "b=h:1", `the listener "b"`},
	} {
		_, err := loadListeners(test.listeners, test.advertised)
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q, %q: got %v, want an error with %q", test.listeners, test.advertised, err, test.want)
		}
	}
}
