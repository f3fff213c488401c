package figures

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strconv"
)

const recordPath = "docs/figures.json"

// A record holds the latest measurement of each part, by its name.
type record map[string]measurement

// A setup is what a part was measured with.
type setup struct {
	Commit  string `json:"commit"`
	Machine string `json:"machine"`
	Kafka   string `json:"kafka"`
}

type measurement struct {
	setup
	Date   string `json:"date"`
	Rounds rounds `json:"rounds"`
}

// rounds holds each figure's value in every round. See key.
type rounds map[string][]float64

// key names a figure of one system in one row of a benchmark.
func key(row, system, figure string) string { return row + ": " + system + ": " + figure }

// add appends a round's value, rounded to four digits.
func (r rounds) add(row, system, figure string, value float64) {
	value, _ = strconv.ParseFloat(strconv.FormatFloat(value, 'g', 4, 64), 64)
	k := key(row, system, figure)
	r[k] = append(r[k], value)
}

func load(path string) (record, error) {
	r := record{}
	return r, readJSON(path, &r)
}

func readJSON(path string, into any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

var numberList = regexp.MustCompile(`\[\n[^\]"]*\]`)

// save replaces the file atomically. It has one line per figure.
func (r record) save(path string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	text = numberList.ReplaceAllFunc(text, func(list []byte) []byte { return bytes.Join(bytes.Fields(list), nil) })
	if err := os.WriteFile(path+".new", append(text, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
