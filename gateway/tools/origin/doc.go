// Package origin identifies the topic of which a mirror is a copy. The target stores the result, as
// catalog.RestoreState.Backup, so it must never change.
package origin
