package console

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

var rowNames = regexp.MustCompile(`<th scope="row"><a href="[^"]*">([^<]*)</a>`)

// expectFirstRows checks the names in the first rows of a list.
func expectFirstRows(t *testing.T, address string, want ...string) {
	t.Helper()
	_, body, _ := get(t, address)
	var got []string
	for _, row := range rowNames.FindAllStringSubmatch(body, len(want)) {
		got = append(got, row[1])
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s starts with %q, want %q\n%s", address, got, want, body)
	}
}

// The largest topics and the group with the highest lag are beyond the first page by name.
func TestListsSortAcrossPages(t *testing.T) {
	t.Parallel()
	options := []troupetest.Option{troupetest.WithTopic("y-large", 1), troupetest.WithTopic("z-many", 1)}
	for i := range topicsShown {
		options = append(options, troupetest.WithTopic(fmt.Sprintf("empty-%02d", i), 1))
	}
	b := troupetest.Start(t, options...)
	c := b.Client(t)
	produceTo(t, c, "z-many", 0, 10)
	must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "y-large", Value: incompressible(50_000)}))
	commit := func(group string, offset id.Offset) {
		_, err := c.SetGroupOffsets(t.Context(), group, map[string]map[int32]id.Offset{"z-many": {0: offset}})
		must(t, err)
	}
	for i := range groupsShown {
		commit(fmt.Sprintf("g%03d", i), 10)
	}
	commit("g050", 7)
	commit("slow", 1)
	console, s := serveWith(t, b, Options{Local: true})
	console.sortTime = testTimeout

	expectFirstRows(t, s+"/topics?q=-", "empty-00", "empty-01")
	expectFirstRows(t, s+"/topics?q=-&sort=size", "y-large", "z-many")
	expectFirstRows(t, s+"/topics?q=-&sort=records", "z-many", "y-large", "empty-00")
	expectFirstRows(t, s+"/topics?q=-&sort=records&from=50", "empty-48", "empty-49")
	expectFirstRows(t, s+"/topics?q=-&sort=colour", "empty-00")
	expectPage(t, s+"/topics?q=-&sort=size", nil, 200, `aria-sort="descending"`, `name="sort" value="size"`,
		`href="/topics?from=50&amp;q=-&amp;sort=size" rel="next"`, "!order is incomplete")
	expectFirstRows(t, s+"/groups", "g000")
	expectFirstRows(t, s+"/groups?sort=lag", "slow", "g050", "g000")

	console, s = serveWith(t, b, Options{Local: true})
	console.sortTime = 0
	expectPage(t, s+"/topics?q=-&sort=size", nil, 200, "order is incomplete: 52 could not")
	expectPage(t, s+"/groups?sort=lag", nil, 200, "order is incomplete: 1 could not")
}

// incompressible returns n pseudo-random bytes.
func incompressible(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it never fails
	return b
}
