// Package fanout provides a way to send many requests to a broker, with a window and a deadline.
package fanout
