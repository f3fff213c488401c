package bench

import (
	"bytes"
	"fmt"
	"os"
	"strings"
)

// Process is the resource usage of a process.
type Process struct {
	Seconds float64 `json:"cpu_seconds"` // CPU time since it started
	Bytes   int64   `json:"resident_bytes"`
	Files   int     `json:"open_files"`
}

// LookAt returns a process's resource usage, or false if the system does not report it. Unlike
// scraping its metrics, this costs the process nothing.
func LookAt(process int) (p Process, ok bool) {
	text := readSome(fmt.Sprintf("/proc/%d/stat", process))
	// These are the fields of proc(5) after the parenthesized name. Times are in hundredths of a
	// second, and memory is in pages.
	const user, system, resident = 11, 12, 21
	words := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(words) <= resident {
		return p, false
	}
	var values [3]float64
	for i, word := range []string{words[user], words[system], words[resident]} {
		if _, err := fmt.Sscan(word, &values[i]); err != nil {
			return p, false
		}
	}
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", process))
	return Process{Seconds: (values[0] + values[1]) / 100, Bytes: int64(values[2]) * int64(os.Getpagesize()), Files: len(files)}, err == nil
}
