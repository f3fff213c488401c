// Command troupe runs a Troupe broker, and is the command-line client for one.
//
// It handles flags, the environment and signals, and otherwise only calls other packages, which
// define topics, records and the rest.
//
// There is one file per command. What the commands run and share is in subpackages:
//
//	broker    `troupe serve`, which connects the other packages
//	bench     the measurements of `troupe bench`; the bench_*.go files here are its commands
//	local     brokers as local processes, for `troupe dev`, the demo and benchmarks
//	health    a cluster's problems, for `troupe cluster status` and over HTTP
//	terminal  tables, JSON, usage errors, the version
//
// Start reading at main.go, then serve.go; demo.go shows everything working together.
package main
