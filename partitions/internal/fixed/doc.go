// Package fixed decodes the fixed-width fields of checkpoints, entries and messages between replicas.
package fixed
