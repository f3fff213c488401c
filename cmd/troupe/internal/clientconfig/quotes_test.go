package clientconfig

import (
	"strings"
	"testing"
)

func TestErrorsNameTheQuotesAroundAValue(t *testing.T) {
	for _, protocol := range []string{`"SASL_PLAINTEXT"`, "SASL_PLAINTEXT"} {
		_, err := newConfig(settings{values: map[string]string{
			"bootstrap.servers": "127.0.0.1:1", "security.protocol": protocol, "sasl.mechanism": "'PLAIN'",
		}})
		if err == nil || !strings.Contains(err.Error(), "remove the quotes") {
			t.Errorf("%s: got %v", protocol, err)
		}
	}
}
