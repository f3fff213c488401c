// Package charset decodes text files from the encodings that editors and shells write.
//
// These are UTF-8, with or without a byte-order mark, and UTF-16, which Windows PowerShell writes
// for > and Notepad for "Unicode". Produced lines, configuration files and secret files are all
// read through this package.
//
// Invariants:
//   - The output is UTF-8 without a byte-order mark. Text that is marked as UTF-16, or clearly is
//     UTF-16, causes an *Error if any of it is invalid. It is never silently truncated.
//   - Other bytes pass through unchanged, because legacy code pages cannot be distinguished from
//     each other or from binary data.
//
// Start reading at reader.go.
package charset
