package rig

import (
	"fmt"
)

// unavailableError means that a system cannot be measured on this machine.
type unavailableError struct{ why string }

// Error returns the reason.
func (m *unavailableError) Error() string { return m.why }

// Unavailablef returns the reason why a system cannot be measured on this machine.
func Unavailablef(format string, values ...any) error {
	return &unavailableError{fmt.Sprintf(format, values...)}
}
