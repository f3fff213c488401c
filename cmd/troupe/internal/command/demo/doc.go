// Package demo implements the command `troupe demo`.
package demo
