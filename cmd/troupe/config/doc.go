// Package config defines a broker's settings and loads them from a YAML file, the environment and
// flags.
//
// It records which source set each value. It opens no port and starts nothing.
//
// Invariants:
//   - Every setting is one row of the table in setting.go. The file format, the environment
//     variables, the flags, `troupe config show` and the help are derived from that row.
//   - Precedence is defaults < file < environment < flags.
//   - The error for an unknown setting says where it was found and suggests the closest name. The
//     error for an invalid value says what is valid.
//
// Topic settings are not here: they are stored in the catalog and change without a restart.
//
// Start reading at setting.go, then load.go.
package config
