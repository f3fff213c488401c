package cli

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/position"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// OnePartition requires exactly one argument, a partition.
func OnePartition(c *cobra.Command, arguments []string) error {
	if len(arguments) != 1 {
		return fmt.Errorf("`%s` takes one partition as TOPIC/N, got %d arguments", c.UseLine(), len(arguments))
	}
	return nil
}

// ParsePartition reads TOPIC/N.
func ParsePartition(text string) (topic string, number int32, err error) {
	at := strings.LastIndex(text, "/")
	if at > 0 {
		n, err := strconv.ParseInt(text[at+1:], 10, 32)
		if err == nil && n >= 0 {
			return text[:at], int32(n), nil
		}
	}
	return "", 0, terminal.Usagef("invalid partition %q: must be TOPIC/N, such as orders/3", text)
}

// OneArgument requires exactly one argument, such as a "topic name".
func OneArgument(what string) cobra.PositionalArgs {
	return func(c *cobra.Command, arguments []string) error {
		if len(arguments) != 1 {
			return fmt.Errorf("expected one %s, got %d arguments; usage: %s", what, len(arguments), c.UseLine())
		}
		return nil
	}
}

// CheckSelections rejects an empty value, such as an unset shell variable, for a flag that narrows what a command acts on.
func CheckSelections(c *cobra.Command) error {
	for _, name := range []string{"topic", "add-topic", "exclude-topic", "group", "exclude-group", "host"} {
		flag := c.Flags().Lookup(name)
		if flag == nil || !flag.Changed {
			continue
		}
		values := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		if len(values) == 0 || slices.Contains(values, "") {
			return fmt.Errorf("--%s is empty; give it a value, or omit it", name)
		}
	}
	return nil
}

// ParseRate parses a limit in bytes per second.
func ParseRate(text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	n, err := config.ParseBytes(text)
	if err != nil || n == 0 || n > math.MaxInt64 {
		return 0, terminal.Usagef("invalid value %q for --rate: must be bytes per second, such as 50MiB", text)
	}
	return int64(n), nil
}

// The help texts of --acks.
const (
	AcksValues = "quorum, leader or none; Kafka's values all, -1, 1 and 0 also work"
	AcksUsage  = "required acknowledgements: " + AcksValues
)

// AcksName translates a value of Kafka's acks property, and returns any other value unchanged.
func AcksName(value string) string {
	switch value {
	case "all", "-1":
		return "quorum"
	case "1":
		return "leader"
	case "0":
		return "none"
	}
	return value
}

// OneDirectory requires exactly one argument, a directory.
func OneDirectory(c *cobra.Command, arguments []string) error {
	if len(arguments) != 1 {
		return fmt.Errorf("`%s` takes one data directory or replica directory, got %d arguments",
			c.UseLine(), len(arguments))
	}
	return nil
}

// DidYouMean suggests the commands that start with typed, or else those with a similar spelling.
func DidYouMean(typed string, near []string) string {
	if len(near) == 0 {
		return ""
	}
	longer := func(name string) bool { return strings.HasPrefix(name, typed) }
	if slices.ContainsFunc(near, longer) {
		near = slices.DeleteFunc(near, func(name string) bool { return !longer(name) })
	}
	return "; did you mean " + strings.Join(near, " or ") + "?"
}

// Group returns a command that only groups subcommands. Without one it prints its help.
func Group(use, short string, verbs ...*cobra.Command) *cobra.Command {
	group := &cobra.Command{
		Use:                        use,
		Short:                      short,
		Args:                       OnlySubcommands,
		RunE:                       ShowHelp,
		SuggestionsMinimumDistance: 2,
	}
	group.AddCommand(verbs...)
	return group
}

// OnlySubcommands rejects an unknown subcommand.
func OnlySubcommands(c *cobra.Command, arguments []string) error {
	if len(arguments) == 0 {
		return nil
	}
	return fmt.Errorf("unknown command %q for %q%s", arguments[0], c.CommandPath(), DidYouMean(arguments[0], c.SuggestionsFor(arguments[0])))
}

// ShowHelp prints the command's help.
func ShowHelp(c *cobra.Command, _ []string) error { return c.Help() }

// NoOffset marks an offset that does not exist, such as that of a partition without a commit.
const NoOffset id.Offset = -1

// ParsePosition parses the value of a flag that holds a position. A time without a zone is in the
// location of now.
func ParsePosition(flag, text string, now time.Time) (position.Position, error) {
	p, err := position.Parse(text, InKnownZone(now))
	if errors.Is(err, position.ErrSyntax) {
		return p, terminal.Usagef("invalid value %q for %s: must be start, end, an offset such as 42, "+
			"a time such as 2015-05-17 or 2015-05-17T10:05:03Z, or a relative time such as -1h or -7d", text, flag)
	} else if err != nil {
		return p, terminal.Usagef("invalid value %q for %s: %v", text, flag, err)
	}
	return p, nil
}

// InKnownZone returns t, in position.UnknownZone if TZ names a zone that cannot be loaded. Go uses UTC then.
func InKnownZone(t time.Time) time.Time {
	name := strings.TrimPrefix(os.Getenv("TZ"), ":")
	if t.Location() == time.Local && time.Local.String() == "UTC" && !slices.Contains([]string{"", "UTC", "UTC0"}, name) {
		return t.In(position.UnknownZone)
	}
	return t
}

// DescribeSettings lists settings for a help text: the common ones, and then the names of the others.
func DescribeSettings(all []catalog.Setting) string {
	var b strings.Builder
	var others []string
	for _, v := range all {
		if !v.Common {
			others = append(others, v.Name)
			continue
		}
		values := v.Range
		if v.Default != "" {
			values += "; default " + v.Default
		}
		fmt.Fprintf(&b, "  %-30s %s (%s)\n", v.Name, v.Description, values)
	}
	b.WriteString("\nOther settings (see SETTINGS.md):\n")
	for line := range slices.Chunk(others, 4) {
		fmt.Fprintf(&b, "  %s\n", strings.Join(line, ", "))
	}
	return b.String()
}

// ParseSettings reads name=value pairs.
func ParseSettings(pairs []string) (map[string]string, error) {
	settings := map[string]string{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, terminal.Usagef("invalid value %q for --set: must be name=value", pair)
		}
		if _, twice := settings[name]; twice {
			return nil, terminal.Usagef("--set %s is given more than once", name)
		}
		settings[name] = value
	}
	return settings, nil
}

// OneTopic requires exactly one argument, a topic.
var OneTopic = OneArgument("topic name")

// ParsePastPosition is ParsePosition for a flag that skips or deletes the records before it.
func ParsePastPosition(flag, text string, now time.Time) (position.Position, error) {
	p, err := ParsePosition(flag, text, now)
	if err != nil {
		return p, err
	} else if err := p.CheckPast(now); err != nil {
		return p, terminal.Usagef("invalid value for %s: %v", flag, err)
	}
	return p, nil
}
