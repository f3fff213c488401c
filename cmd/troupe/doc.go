// Command troupe runs a Troupe broker, and is the command-line client for one.
//
// This package only lists the commands, and turns their errors into exit codes. Its tests run the
// whole program. Each group of commands is a package in internal/command, and imports no other;
// what they share is in internal/cli. The server itself is package broker.
package main
