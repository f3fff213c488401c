package main

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/recordjson"
)

// TestJSONLosesNothing checks that different byte strings that are not valid UTF-8 stay distinct in
// JSON, and that valid text is unchanged.
func TestJSONLosesNothing(t *testing.T) {
	record := client.Record{Topic: "pets", Partition: 1, Offset: 2, Timestamp: time.UnixMilli(0), Key: []byte("z\xfc"), Value: []byte("\xff"),
		Headers: []client.Header{{Key: "m\xfc", Value: []byte("\xfe")}, {Key: "mü\ufffd", Value: nil}, {Key: "", Value: []byte{}}}}
	want := `{"topic":"pets","partition":1,"offset":2,"time":"1970-01-01T00:00:00.000Z","key":null,"key_base64":"evw=","value":null,"value_base64":"/w==",` +
		`"headers":[{"key":"m` + "\ufffd" + `","key_base64":"bfw=","value":null,"value_base64":"/g=="},` + `{"key":"mü` + "\ufffd" + `","value":null},{"key":"","value":""}]}` + "\n"
	if diff := cmp.Diff(want, string(recordjson.Append(nil, &record))); diff != "" {
		t.Error(diff)
	}
	directory := t.TempDir() + "/z\xfc"
	if shown := must(t, "", "config", "show", "--data", directory, "--output", "json"); strings.Count(shown, `"value_base64": "`+display.CodedText(directory)) != 1 ||
		strings.Count(shown, "_base64") != 1 {
		t.Error(shown)
	}
}
