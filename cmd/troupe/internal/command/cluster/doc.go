// Package cluster implements the commands `troupe cluster` and `troupe partition`.
package cluster
