package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/terminal"
)

// onePartition requires exactly one argument, a partition.
func onePartition(c *cobra.Command, arguments []string) error {
	if len(arguments) != 1 {
		return fmt.Errorf("`%s` takes one partition as TOPIC/N, got %d arguments", c.UseLine(), len(arguments))
	}
	return nil
}

// parsePartition reads TOPIC/N.
func parsePartition(text string) (topic string, number int32, err error) {
	at := strings.LastIndex(text, "/")
	if at > 0 {
		n, err := strconv.ParseInt(text[at+1:], 10, 32)
		if err == nil && n >= 0 {
			return text[:at], int32(n), nil
		}
	}
	return "", 0, terminal.Usagef("invalid partition %q: must be TOPIC/N, such as orders/3", text)
}

// oneArgument requires exactly one argument, such as a "topic name".
func oneArgument(what string) cobra.PositionalArgs {
	return func(c *cobra.Command, arguments []string) error {
		if len(arguments) != 1 {
			return fmt.Errorf("expected one %s, got %d arguments; usage: %s", what, len(arguments), c.UseLine())
		}
		return nil
	}
}
