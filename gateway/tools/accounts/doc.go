// Package accounts creates and deletes users together with their ACLs, and parses typed ACLs, for both the
// commands and the console.
//
// A user and its ACLs take two requests. Everything that could refuse the second is checked before the first.
package accounts
