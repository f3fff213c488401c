package login

import (
	"strings"
	"testing"
)

func TestLoginFileErrorsNameTheLine(t *testing.T) {
	for text, want := range map[string]string{
		"user: ann\npassword:\u00a0hush\n":       ":2: not valid YAML",
		"user: ann\npassword:\u00a0hush: x\n":    ":2: not valid YAML",
		"user:\u00a0ann\npassword: hush\n":       ":2: not valid YAML",
		"user: ann\npassword\u00a0: hush\n":      ":2: not valid YAML",
		"user: ann\n\tpassword: hush\n":          ":2: not valid YAML",
		"user: ann\npassword: *hush\n":           "login.yaml: not valid YAML",
		"user: ann\npassword: [hush]\n":          ":2: not valid YAML",
		"user: ann\npassword: hush\nuser: ben\n": ":3: not valid YAML",
		"user: ann\nbroker: {a: b}\n":            ":2: not valid YAML",
	} {
		_, err := ReadFile("--login", write(t, "login.yaml", text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestLoginFileWithListAndTrailingSpace(t *testing.T) {
	l, err := ReadFile("--login", write(t, "login.yaml", "broker: [a:1, b:2]\nuser: ann\npassword: hush\u00a0\n"))
	if err != nil || l.Broker != "a:1,b:2" || l.Password != "hush\u00a0" || len(l.Warnings) != 1 ||
		!strings.Contains(l.Warnings[0], "password ends with a no-break space") {
		t.Errorf("got %+v, %v", l, err)
	}
}
