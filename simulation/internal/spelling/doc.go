// Package spelling suggests the intended word in error messages about unknown names.
package spelling
