package cli

import (
	"fmt"
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

func TestUnknownRequestNamesAnOlderRelease(t *testing.T) {
	for _, code := range []protocol.Code{protocol.CodeUnknownAPI, protocol.CodeUnsupportedVersion} {
		err := Explain(fmt.Errorf("list clients: %w", protocol.NewError(code, "not supported")), "localhost:1")
		if !strings.Contains(err.Error(), "the broker runs an older release") {
			t.Errorf("%v: %v", code, err)
		}
	}
}
