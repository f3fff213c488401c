// Package rules groups and formats ACLs for the command line's tables and the console.
package rules
