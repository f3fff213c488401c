package released

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// accountedQueue holds the fields of `troupe queue describe --output json` that an upgrade must
// preserve.
type accountedQueue struct {
	Queue      string         `json:"queue"`
	Settings   []queueSetting `json:"settings"`
	Partitions []struct {
		Topic        string `json:"topic"`
		Partition    int    `json:"partition"`
		Start        int64  `json:"start"`
		InFlight     int64  `json:"in_flight"`
		Delivered    int64  `json:"delivered"`
		Accepted     int64  `json:"accepted"`
		Rejected     int64  `json:"rejected"`
		Exhausted    int64  `json:"exhausted"`
		DeadLettered int64  `json:"dead_lettered"`
		Redriven     int64  `json:"redriven"`
		Trimmed      int64  `json:"trimmed"`
	} `json:"partitions"`
}

type queueSetting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	Set   bool   `json:"set"`
}

type accountedSchema struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
	ID      int    `json:"id"`
	Type    string `json:"type"`
	Schema  string `json:"schema"`
}

type accountedQuota struct {
	User     string             `json:"user"`
	ClientID string             `json:"client_id"`
	Values   map[string]float64 `json:"values"`
}

// Services lists a cluster's queues with their explicit settings, positions and totals, every version
// of its schemas, and its quotas, one per line. The function troupe runs a command and returns its
// output.
func Services(troupe func(arguments ...string) (string, error)) (string, error) {
	l := listing{troupe: troupe}
	for _, listed := range decode[struct{ Queues []accountedQueue }](&l, "queue", "list").Queues {
		q := decode[accountedQueue](&l, "queue", "describe", listed.Queue)
		q.Settings = slices.DeleteFunc(q.Settings, func(s queueSetting) bool { return !s.Set })
		l.add(q)
	}
	for _, latest := range decode[[]accountedSchema](&l, "schema", "list") {
		for version := range latest.Version {
			l.add(decode[accountedSchema](&l, "schema", "show", latest.Subject, "--version", fmt.Sprint(version+1)))
		}
	}
	for _, quota := range decode[struct{ Quotas []accountedQuota }](&l, "quota", "list").Quotas {
		l.add(quota)
	}
	return l.lines.String(), l.err
}

// listing collects lines of JSON, and keeps the first error.
type listing struct {
	troupe func(arguments ...string) (string, error)
	lines  strings.Builder
	err    error
}

func (l *listing) add(item any) {
	if l.err == nil {
		l.err = json.NewEncoder(&l.lines).Encode(item)
	}
}

// decode returns the output of a command.
func decode[T any](l *listing, arguments ...string) (output T) {
	if l.err != nil {
		return output
	}
	text, err := l.troupe(append(arguments, "--output", "json")...)
	if err == nil {
		err = json.Unmarshal([]byte(text), &output)
	}
	if err != nil {
		l.err = fmt.Errorf("%s: %w", strings.Join(arguments, " "), err)
	}
	return output
}
