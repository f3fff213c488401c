package broker

import "testing"

func TestConsoleURL(t *testing.T) {
	for _, c := range []struct {
		address, advertised string
		insecure            bool
		want                string
	}{
		{"", "10.0.0.5", false, ""},
		{"127.0.0.1:9645", "10.0.0.5", false, "http://127.0.0.1:9645/"},
		{"10.0.0.6:9645", "10.0.0.5", false, "https://10.0.0.6:9645/"},
		{"[::]:9645", "10.0.0.5", false, "https://10.0.0.5:9645/"},
		{"[::]:9645", "127.0.0.1", false, "https://127.0.0.1:9645/"},
		{"0.0.0.0:9645", "troupe-1", true, "http://troupe-1:9645/"},
	} {
		if got := (&httpServer{address: c.address}).consoleURL(c.advertised, c.insecure); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
