// Package testrun defines the protocol between `troupe-sim test` and a test binary that uses
// package simtest.
//
// The command starts one process for each run and passes a [Request] in an environment variable.
// The process appends a [Result] to the file that the request names. The two sides can come from
// different versions of Troupe, so both messages carry the protocol's [Version].
package testrun
