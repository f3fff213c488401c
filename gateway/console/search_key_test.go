package console

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
)

const byIndex = "found with the index by key"

func TestSearchByIndexFindsWhatAScanFinds(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("plain", 3))
	c, s := b.Client(t), serveConsole(t, b)
	_, err := c.CreateTopic(t.Context(), "indexed", 3, map[string]string{"key.index": "java"})
	must(t, err)
	write(t, b, "plain", 3000, 6)
	write(t, b, "indexed", 3000, 6)
	_, _, err = c.ReadNewest(t.Context(), "indexed", []byte("rare")) // waits for the index
	must(t, err)
	other := (batch.PartitionFor([]byte("rare"), 3) + 1) % 3
	for query, matches := range map[string]int{
		"field=key&is=is&what=rare":                                              500,
		"filter=key%3Drare&sort=oldest":                                          500,
		"filter=" + url.QueryEscape("key = rare and value.n >= 2400"):            100,
		"filter=key%3Drare&from=2023-11-14T22:13:21Z&until=2023-11-14T22:13:22Z": 167,
		"filter=key%3Dabsent":                                                    0,
		fmt.Sprintf("filter=key%%3Drare&partition=%d", other):                    0,
	} {
		expectPage(t, s.URL+"/topics/indexed/records?"+query, nil, http.StatusOK, byIndex)
		expectPage(t, s.URL+"/topics/plain/records?"+query, nil, http.StatusOK, "!"+byIndex)
		got, want := readAll(t, s, "/topics/indexed/records?"+query), readAll(t, s, "/topics/plain/records?"+query)
		if got, want := slices.Concat(got...), slices.Concat(want...); !slices.Equal(got, want) || len(got) != matches {
			t.Errorf("%s: the index finds %v, and a scan %v; want %d", query, got, want, matches)
		}
	}
	expectPage(t, s.URL+"/topics/indexed/records?filter=key+contains+rare", nil, http.StatusOK, "!"+byIndex)

	// These keys are misplaced under another partitioner.
	_, err = c.AlterTopic(t.Context(), "plain", map[string]string{"key.index": "sarama"}, nil)
	must(t, err)
	expectPage(t, s.URL+"/topics/plain/records?filter=key%3Drare", nil, http.StatusOK, "200 records found, ")
}

func TestSearchScansForKeysThatMayHaveASchema(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("vets", 1))
	fillSchemas(t, b, "vets")
	c, s := b.Client(t), serveConsole(t, b)
	_, err := c.CreateTopic(t.Context(), "indexed", 1, map[string]string{"key.index": "java"})
	must(t, err)
	_, err = c.AppendKey(t.Context(), "indexed", []byte("ann"), client.AppendOptions{If: client.IfNew()}, &client.Record{Value: []byte("1")})
	must(t, err)
	expectPage(t, s.URL+"/topics/indexed/records?filter=key%3Dann", nil, http.StatusOK, "1 record "+byIndex)
	expectPage(t, s.URL+"/topics/indexed/records?filter=key%3Dbob", nil, http.StatusOK, "0 records found, ")
}

func TestProduceFormFollowsTheTopicsPartitioner(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 12))
	c, s := b.Client(t), serveConsole(t, b)
	misplaced := &client.Record{Topic: "pets", Key: []byte("ben"), Value: []byte("1")}
	must(t, c.ProduceSync(t.Context(), misplaced))
	_, err := c.AlterTopic(t.Context(), "pets", map[string]string{"key.index": "sarama"}, nil)
	must(t, err)
	expectPage(t, s.URL+"/topics/pets/produce", nil, http.StatusOK, "sarama (the topic's key.index)", `!name="partitioner"`)
	want := fmt.Sprintf("produced=%d-", batch.Sarama.Partition(misplaced.Key, 12))
	for path, form := range map[string]string{
		"produce": "key=ben&value=2", fmt.Sprintf("records/%d-0", misplaced.Partition): "topic=pets&partitioner=librdkafka",
	} {
		if _, body, resp := request(t, http.MethodPost, s.URL+"/topics/pets/"+path, form); !strings.Contains(resp.Header.Get("Location"), want) {
			t.Errorf("%s: redirected to %q, want %s\n%s", path, resp.Header.Get("Location"), want, body)
		}
	}
}
