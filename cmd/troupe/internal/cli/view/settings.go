package view

import (
	"troupe/cmd/troupe/internal/cli"
	"troupe/partitions/catalog"
)

// SettingsTable prints the common settings and those that are set. source describes the latter.
func SettingsTable(s *cli.Session, values []catalog.Value, source string) error {
	var rows [][]string
	for _, v := range values {
		from := "default"
		switch {
		case v.Chosen:
			from = source
		case v.Inherited:
			from = "cluster default"
		case !v.Common:
			continue
		}
		rows = append(rows, []string{v.Name, v.Value, v.Unit, v.Range, from})
	}
	return s.Table([]string{"SETTING", "VALUE", "UNIT", "RANGE", "SOURCE"}, rows)
}

// HiddenValue replaces the value of a setting that the user may not read.
const HiddenValue = "hidden"

// ChangedSetting is one setting before and after.
type ChangedSetting struct {
	Name   string `json:"name"`
	Before string `json:"before"`
	After  string `json:"after"`
}

// SettingsHiddenText replaces the settings of a topic for a user that may not read them.
func SettingsHiddenText(topic string) string {
	return "settings hidden: requires the describe-configs permission on topic:" + topic
}
