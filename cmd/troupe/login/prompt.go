package login

import (
	"context"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/term"

	"troupe/cmd/troupe/terminal"
)

// Ask prompts for a user's password without echoing it. It reads from the terminal, because
// standard input may carry data.
func Ask(ctx context.Context, user string) (string, error) {
	in, out := "/dev/tty", "/dev/tty"
	if runtime.GOOS == "windows" {
		in, out = "CONIN$", "CONOUT$"
	}
	keyboard, err := os.OpenFile(in, os.O_RDWR, 0)
	if err != nil {
		return "", terminal.Usagef("no password for user %s, and no terminal to prompt on; set --password-file or %s",
			user, passwordVariable)
	}
	defer keyboard.Close()
	screen, err := os.OpenFile(out, os.O_RDWR, 0)
	if err != nil {
		return "", err
	}
	defer screen.Close()
	before, err := term.GetState(int(keyboard.Fd()))
	if err != nil {
		return "", err
	}
	fmt.Fprint(screen, "Password for "+user+": ")
	type typed struct {
		password []byte
		err      error
	}
	read := make(chan typed, 1)
	go func() {
		password, err := term.ReadPassword(int(keyboard.Fd()))
		read <- typed{password, err}
	}()
	var input typed
	select {
	case input = <-read:
	case <-ctx.Done():
		input.err = ctx.Err()
		_ = term.Restore(int(keyboard.Fd()), before)
	}
	fmt.Fprintln(screen)
	if input.err != nil {
		return "", fmt.Errorf("cannot read the password: %w", input.err)
	}
	if len(input.password) == 0 {
		return "", terminal.Usagef("no password entered")
	}
	return string(input.password), nil
}
