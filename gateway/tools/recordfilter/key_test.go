package recordfilter

import "testing"

func TestKey(t *testing.T) {
	for text, want := range map[string]string{
		`key = ann`: "ann", `key == "a b"`: "a b", `key = 042`: "042", `key = true`: "true", `key = "null"`: "null",
		`value exists and (key = ann) and not key = bob`: "ann",
		`key = ann and (key = bob or key = cat)`:         "ann",
		`(value = 1 or value = 2) and key = ann`:         "ann",

		`key = ann or value = 1`: "", `value = 1 or key = ann`: "", `value = 1 or value = 2 and key = ann`: "",
		`not key = ann`: "", `not (key = ann and value = 1)`: "", `key != ann`: "", `key >= ann`: "", `key starts with ann`: "",
		`key = null`: "", `key = ""`: "", `key.id = ann`: "", `value = ann`: "", `header.key = ann`: "",
	} {
		f, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := f.Key(); string(got) != want || (got == nil) != (want == "") {
			t.Errorf("%s requires the key %q, want %q", text, got, want)
		}
	}
}
