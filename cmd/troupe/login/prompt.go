package login

import (
	"context"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/term"

	"troupe/cmd/troupe/terminal"
)

// Ask asks the person at the terminal for the password of a user, and shows nothing of it. Standard input may be data: the terminal itself is
// asked.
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
	var answer typed
	select {
	case answer = <-read:
	case <-ctx.Done():
		answer.err = ctx.Err()
		_ = term.Restore(int(keyboard.Fd()), before)
	}
	fmt.Fprintln(screen)
	if answer.err != nil {
		return "", fmt.Errorf("cannot read the password: %w", answer.err)
	}
	if len(answer.password) == 0 {
		return "", terminal.Usagef("no password entered")
	}
	return string(answer.password), nil
}
