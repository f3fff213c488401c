// Package tier implements the command `troupe tier`.
package tier
