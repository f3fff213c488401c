// Package fsystest provides a failing disk for the tests of logs and of data directories.
package fsystest
