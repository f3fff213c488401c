package config

import (
	"slices"
	"testing"
)

func TestSlowRequestCanBeTurnedOff(t *testing.T) {
	s := table[slices.IndexFunc(table, func(s Setting) bool { return s.Name == "log.slow_request" })]
	for text, want := range map[string]string{"off": "off", "0": "off", "0s": "off", "250ms": "250ms", "-1s": "", "on": ""} {
		c := Config{Log: Log{SlowRequest: 1}}
		err := s.set(&c, text)
		if (err != nil) != (want == "") || err == nil && (s.text(&c) != want || (c.Log.SlowRequest == 0) != (want == "off")) {
			t.Errorf("%s: got %s, error %v, want %q", text, s.text(&c), err, want)
		}
	}
}
