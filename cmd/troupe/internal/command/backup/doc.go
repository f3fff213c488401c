// Package backup implements the commands `troupe backup` and `troupe restore`.
package backup
