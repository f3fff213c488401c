package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// accountedTopic holds the fields of `troupe topic describe --output json` that an upgrade must
// preserve.
type accountedTopic struct {
	Topic      string             `json:"topic"`
	ID         string             `json:"id"`
	Created    string             `json:"created"`
	Settings   []accountedSetting `json:"settings"`
	Partitions []struct {
		Partition     int      `json:"partition"`
		Replicas      []string `json:"replicas"`
		LogStart      int64    `json:"log_start"`
		HighWatermark int64    `json:"high_watermark"`
	} `json:"partitions"`
}

type accountedSetting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Chosen bool   `json:"chosen"`
}

// accountedSettings are the topic settings of the oldest release. Newer settings are listed only if
// they were set explicitly.
var accountedSettings = []string{"max.message.bytes", "message.timestamp.type", "replicas"}

// Account lists a cluster's contents, one item per line: each topic with its ID, settings,
// placement and offsets, and every record with its key, headers, timestamp and offset. The function
// troupe runs a command and returns its output.
func Account(troupe func(arguments ...string) (string, error)) (string, error) {
	listed, err := troupe("topic", "list", "--output", "json")
	if err != nil {
		return "", err
	}
	var topics []struct {
		Topic string `json:"topic"`
	}
	if err := json.Unmarshal([]byte(listed), &topics); err != nil {
		return "", fmt.Errorf("topic list: %w", err)
	}
	var account strings.Builder
	for _, listed := range topics {
		text, err := troupe("topic", "describe", listed.Topic, "--output", "json")
		if err != nil {
			return "", err
		}
		var t accountedTopic
		if err := json.Unmarshal([]byte(text), &t); err != nil {
			return "", fmt.Errorf("topic describe %s: %w", listed.Topic, err)
		}
		t.Settings = slices.DeleteFunc(t.Settings, func(s accountedSetting) bool { return !s.Chosen && !slices.Contains(accountedSettings, s.Name) })
		line, err := json.Marshal(t)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&account, "%s\n", line)
		for _, p := range t.Partitions {
			records, err := troupe("consume", t.Topic, "--partition", strconv.Itoa(p.Partition), "--until", "end", "--format", "json")
			if err != nil {
				return "", err
			}
			account.WriteString(records)
		}
	}
	return account.String(), nil
}

// Users lists a cluster's users and ACLs, one per line.
func Users(troupe func(arguments ...string) (string, error)) (string, error) {
	var account strings.Builder
	for _, of := range []struct {
		command string
		keys    []string // JSON keys to keep; later versions may add more
	}{{"user", []string{"user", "mechanisms", "rules"}}, {"acl", []string{"user", "permission", "operation", "resource", "name", "prefixed", "host"}}} {
		text, err := troupe(of.command, "list", "--output", "json")
		if err != nil {
			return "", err
		}
		var lists map[string][]map[string]any
		if err := json.Unmarshal([]byte(text), &lists); err != nil {
			return "", fmt.Errorf("%s list: %w", of.command, err)
		}
		for _, row := range append(lists["users"], lists["rules"]...) {
			maps.DeleteFunc(row, func(key string, _ any) bool { return !slices.Contains(of.keys, key) })
			line, err := json.Marshal(row)
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&account, "%s\n", line)
		}
	}
	return account.String(), nil
}
