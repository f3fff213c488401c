// Package cli provides what all commands share: the session with its connection, exit codes, advice
// for errors, arguments, completion and progress.
package cli
