package cli

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// YesFlag adds --yes to a command that can ask before it deletes records.
func (s *Session) YesFlag(command *cobra.Command) {
	command.Flags().BoolVarP(&s.yes, "yes", "y", false,
		"do not ask before deleting records for good (environment: TROUPE_YES=1); scripts are never asked")
}

// Asks reports whether the command must call Confirm before it deletes records for good.
func (s *Session) Asks() bool {
	variable := os.Getenv("TROUPE_YES")
	yes, _ := strconv.ParseBool(variable)
	return !s.yes && !yes && !isYes(variable) && s.Typed()
}

// Confirm asks a question on the terminal, and returns an error unless the answer is yes.
func (s *Session) Confirm(ctx context.Context, question string) error {
	fmt.Fprintf(s.Out, "%s [y/N] ", question)
	answers := make(chan string, 1)
	go func() { // a signal does not interrupt the read
		line, _ := bufio.NewReader(s.In).ReadString('\n')
		answers <- line
	}()
	var answer string
	select {
	case answer = <-answers:
	case <-ctx.Done():
	}
	if !strings.HasSuffix(answer, "\n") {
		fmt.Fprintln(s.Out)
	} else if isYes(answer) {
		return nil
	}
	return Exitf(ExitFailed, "not confirmed; nothing changed")
}

func isYes(answer string) bool {
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes"
}
