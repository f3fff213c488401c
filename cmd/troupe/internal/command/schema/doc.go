// Package schema implements the command `troupe schema`.
package schema
