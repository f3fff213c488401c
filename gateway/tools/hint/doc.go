// Package hint points the commands that messages suggest at the right cluster.
package hint
