// Package serve implements the commands `troupe serve`, `dev`, `init` and `config`.
package serve
