package main

import (
	"context"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/gateway/client"
)

func groupCommand(s *session) *cobra.Command {
	return noun("group", "List, describe, reset and delete consumer groups",
		groupListCommand(s), groupDescribeCommand(s), groupMembersCommand(s), groupResetCommand(s), groupDeleteCommand(s))
}

var oneGroup = oneArgument("group name")

// printable quotes client-supplied text if it could control a terminal or break a table. It returns
// "-" for empty text.
func printable(text string) string {
	if text == "" {
		return "-"
	}
	if quoted := strconv.Quote(text); quoted[1:len(quoted)-1] != text {
		return quoted
	}
	return text
}

// groupNames completes the name of a group.
func groupNames(s *session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) (names []string, err error) {
		listed, err := broker.ListGroups(ctx)
		for _, g := range listed {
			names = append(names, g.Group)
		}
		return names, err
	}
	return s.complete(list, cobra.ShellCompDirectiveNoFileComp)
}

// lagText formats a lag in records, or returns "-" if it is unknown.
func lagText(n int64) string {
	if n < 0 {
		return "-"
	}
	return humanize.Comma(n)
}
