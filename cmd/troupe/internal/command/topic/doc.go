// Package topic implements the command `troupe topic`.
package topic
