// Package manual generates man pages from the help of a program's commands. `make install` and the
// packages install them.
package manual
