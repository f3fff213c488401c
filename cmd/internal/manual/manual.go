package manual

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"troupe/cmd/troupe/terminal"
)

// Command returns the hidden subcommand "man DIR" of a program, which writes its man pages.
func Command(program string) *cobra.Command {
	return &cobra.Command{
		Use:   "man DIR",
		Short: "Generate man pages",
		Long: "Write a man page for each command to DIR, generated from its help. " +
			"View one with `man -l DIR/" + program + ".1`.",
		Hidden: true, // for packages
		Args:   cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, arguments []string) error {
			if err := os.MkdirAll(arguments[0], 0o755); err != nil {
				return err
			}
			return writeManual(c.Root(), arguments[0])
		},
	}
}

// writeManual writes the man pages of a command and all its subcommands.
func writeManual(c *cobra.Command, directory string) error {
	file, err := os.Create(filepath.Join(directory, manualName(c)+".1"))
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	writeManualPage(out, c)
	problems := []error{out.Flush(), file.Close()}
	for _, below := range manualCommands(c) {
		problems = append(problems, writeManual(below, directory))
	}
	return errors.Join(problems...)
}

// manualCommands returns the visible subcommands, including help topics such as exit-codes.
func manualCommands(c *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(c.Commands()), func(c *cobra.Command) bool { return c.Hidden || c.Name() == "help" })
}

// manualName returns a command's man page name, such as troupe-topic-create.
func manualName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

// writeManualPage writes a command's help in roff.
func writeManualPage(out *bufio.Writer, c *cobra.Command) {
	c.InitDefaultHelpFlag()
	fmt.Fprintf(out, ".TH %s 1 \"\" \"troupe %s\" \"Troupe\"\n", strings.ToUpper(manualName(c)), terminal.Version())
	fmt.Fprintf(out, ".SH NAME\n%s \\- %s\n", manualName(c), roff(c.Short))
	if c.Runnable() || c.HasAvailableSubCommands() {
		fmt.Fprintf(out, ".SH SYNOPSIS\n%s\n", roff(c.UseLine()))
	}
	fmt.Fprint(out, ".SH DESCRIPTION\n")
	writeParagraphs(out, c.Long)
	if c.Long == "" {
		fmt.Fprintf(out, "%s.\n", roff(c.Short))
	}
	if c.Example != "" {
		fmt.Fprint(out, ".SH EXAMPLES\n")
		writeParagraphs(out, c.Example)
	}
	writeFlags(out, "OPTIONS", c.LocalFlags())
	writeFlags(out, "GLOBAL OPTIONS", c.InheritedFlags())
	related := manualCommands(c)
	if len(related) > 0 {
		fmt.Fprint(out, ".SH COMMANDS\n")
		for _, below := range related {
			fmt.Fprintf(out, ".TP\n.BR %s (1)\n%s\n", roff(manualName(below)), roff(below.Short))
		}
	}
	if c.HasParent() {
		fmt.Fprintf(out, ".SH SEE ALSO\n.BR %s (1)\n", roff(manualName(c.Parent())))
	}
}

// writeParagraphs writes text as paragraphs that man refills. Indented lines, such as tables and
// examples, are kept as they are.
func writeParagraphs(out *bufio.Writer, text string) {
	asIs := false
	for _, line := range strings.Split(strings.Trim(text, "\n"), "\n") {
		indented := strings.HasPrefix(line, "  ") || strings.HasPrefix(line, "\t")
		switch {
		case line == "":
			line = ".PP"
		case indented != asIs && indented:
			line = ".nf\n" + roff(line)
		case indented != asIs:
			line = ".fi\n" + roff(line)
		default:
			line = roff(line)
		}
		if line != ".PP" {
			asIs = indented
		}
		fmt.Fprintln(out, line)
	}
	if asIs {
		fmt.Fprintln(out, ".fi")
	}
}

func writeFlags(out *bufio.Writer, title string, flags *pflag.FlagSet) {
	if !flags.HasAvailableFlags() {
		return
	}
	fmt.Fprintf(out, ".SH %s\n", title)
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
			usage += " (default " + f.DefValue + ")"
		}
		fmt.Fprintf(out, ".TP\n\\fB%s\\fR %s\n%s\n", roff(name), roff(value), roff(usage))
	})
}

// roff escapes backslashes, the characters that start a roff request, and those that man would
// typeset differently: a hyphen, for example, would become a dash that no shell accepts.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
