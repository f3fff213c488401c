// Package task runs functions concurrently, and waits in ways that a context can interrupt.
package task
