// Package records implements the commands `troupe produce` and `troupe consume`.
package records
