package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/partitions/catalog"
)

// idFlag adds --id, which selects one of several deleted topics.
func idFlag(command *cobra.Command, topic *client.TopicID) {
	command.Flags().Func("id", "the topic's `ID`, if several deleted topics have the name", func(text string) error {
		n, err := strconv.ParseUint(strings.TrimPrefix(text, "t"), 10, 63)
		if err != nil || n == 0 {
			return errors.New("must be an ID from `troupe topic list --deleted`, such as t17")
		}
		*topic = client.TopicID(n)
		return nil
	})
}

// listDeleted prints the topics that can be undeleted, the latest deletion first.
func listDeleted(ctx context.Context, s *cli.Session, broker *client.Client) error {
	resp, err := broker.ListDeletedTopics(ctx, "")
	if err != nil {
		return explainDeleted(err)
	}
	type listedTopic struct {
		Topic      string `json:"topic"`
		ID         string `json:"id"`
		Partitions int32  `json:"partitions"`
		Records    *int64 `json:"records"` // null if unknown, as is Bytes
		Bytes      *int64 `json:"bytes"`
		Deleted    string `json:"deleted"`
		Expires    string `json:"expires"`
		DeletedBy  string `json:"deleted_by"`
	}
	listed := []listedTopic{}
	var rows [][]string
	for _, t := range slices.Backward(resp.Topics) {
		one := listedTopic{
			Topic: t.Topic, ID: t.TopicID.String(), Partitions: t.Partitions,
			Deleted: display.TimeText(t.Deleted), Expires: display.TimeText(t.Expires), DeletedBy: t.DeletedBy,
		}
		records, size := "-", "-"
		if t.Uncounted == 0 {
			one.Records, one.Bytes, records, size = &t.Records, &t.Bytes, fmt.Sprint(t.Records), display.BytesText(t.Bytes)
		}
		listed = append(listed, one)
		rows = append(rows, []string{
			t.Topic, one.ID, fmt.Sprint(t.Partitions), records, size, one.Deleted, one.Expires, cmp.Or(t.DeletedBy, "-"),
		})
	}
	switch {
	case s.Output == "json":
		return s.JSON(listed)
	case len(rows) > 0:
		titles := []string{"TOPIC", "ID", "PARTITIONS", "RECORDS", "SIZE", "DELETED", "EXPIRES", "USER"}
		return display.WriteList(s.Out, titles, rows, s.Rows(), "topic")
	case resp.UndeleteMillis == 0:
		_, err = fmt.Fprintf(s.Hints(s.Problems), "This cluster erases deleted topics at once. To keep them for a day, run "+
			"`troupe cluster settings --set %s=1d`.\n", catalog.DeletedTopicRetention)
	default:
		_, err = fmt.Fprintln(s.Problems, "No deleted topics found.")
	}
	return err
}
