// Package clienttext formats lists of clients for the command line and the console. Clients choose
// their names, so it quotes those that could control a terminal or reorder text.
package clienttext
