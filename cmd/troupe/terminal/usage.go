package terminal

import "fmt"

// UsageError describes an invalid command line.
type UsageError struct{ message string }

// Error returns the message.
func (e *UsageError) Error() string { return e.message }

// Usagef returns a *UsageError with a formatted message.
func Usagef(format string, values ...any) error {
	return &UsageError{message: fmt.Sprintf(format, values...)}
}
