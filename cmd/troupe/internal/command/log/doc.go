// Package log implements the command `troupe log`, which works on the files of a stopped broker.
package log
