package troupetest_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// The catalog's records contain the SCRAM keys of all users.
func TestOnlyTheOperatorReadsTheCatalog(t *testing.T) {
	t.Parallel()
	const name = string(catalog.Name)
	b := troupetest.Start(t, troupetest.WithUser("root", "root-password", "all"),
		troupetest.WithUser("mirror", "mirror-password", "read topic:* group:*"),
		troupetest.WithUser("named", "named-password", "all topic:__catalog topic:__* group:*"))
	ctx := t.Context()
	read := func(c *client.Client) error {
		if err := c.Consume(ctx, name, client.FromStart()); err != nil {
			return err
		}
		for _, err := range c.Records(ctx) {
			return err
		}
		return ctx.Err()
	}
	if err := read(b.Client(t)); err != nil {
		t.Fatalf("the operator cannot read the catalog: %v", err)
	}
	denied := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, client.CodeNotAuthorized) || !strings.Contains(err.Error(), "--secret-file") {
			t.Errorf("%s returned %v, want a denial", what, err)
		}
	}
	denied("a read without a login", read(troupetest.Start(t).Client(t)))

	for _, user := range []string{"root", "mirror", "named"} {
		as := func() *client.Client { return b.Client(t, client.WithLogin(user, user+"-password")) }
		denied(user+": a read", read(as()))
		_, err := as().Lookup(ctx, name, []byte("key"))
		denied(user+": a lookup", err)
		_, err = as().CreateQueue(ctx, "q", []string{name}, nil)
		denied(user+": a queue", err)

		kafka := shareAdminAs(t, b, user)
		described := kafka.roundTrip(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(name)}}})
		topic := described.(*kmsg.MetadataResponse).Topics[0]
		kafka.want(user+": metadata", topic.ErrorCode, nil)
		for _, epoch := range []int32{-1, 0} { // without and with a fetch session
			fetch := fetchRequest(0, name, 0, 0)
			fetch.Topics[0].TopicID, fetch.SessionEpoch = topic.TopicID, epoch
			p := kafka.roundTrip(fetch).(*kmsg.FetchResponse).Topics[0].Partitions[0]
			if p.ErrorCode != kerr.TopicAuthorizationFailed.Code || len(p.RecordBatches) > 0 {
				t.Errorf("%s: a fetch with session epoch %d returned code %d and %d bytes",
					user, epoch, p.ErrorCode, len(p.RecordBatches))
			}
		}
		share := kafka.roundTrip(&kmsg.ShareFetchRequest{
			GroupID: new("q"), MemberID: new("member-" + user), MaxBytes: 1 << 20, MaxRecords: 10, BatchSize: 10,
			Topics: []kmsg.ShareFetchRequestTopic{{
				TopicID: topic.TopicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}},
			}},
		}).(*kmsg.ShareFetchResponse)
		kafka.want(user+": a share fetch", share.Topics[0].Partitions[0].ErrorCode, kerr.TopicAuthorizationFailed)
	}
}
