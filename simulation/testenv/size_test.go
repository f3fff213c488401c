package testenv

import (
	"flag"
	"testing"
)

func TestShort(t *testing.T) {
	for _, c := range []struct {
		variable, run, short string
		want                 bool
	}{{"", "", "false", true}, {"1", "", "false", false}, {"", "X", "false", false}, {"1", "X", "true", true}} {
		t.Setenv("TEST_LONG", c.variable)
		for name, value := range map[string]string{"test.run": c.run, "test.short": c.short} {
			before := flag.Lookup(name).Value.String()
			t.Cleanup(func() { _ = flag.Set(name, before) })
			if err := flag.Set(name, value); err != nil {
				t.Fatal(err)
			}
		}
		if got := Short(); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
