// Package group implements the command `troupe group`.
package group
