// Package queue implements the command `troupe queue`.
package queue
