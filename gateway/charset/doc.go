// Package charset decodes text files from the encodings that editors and shells write.
//
// These are UTF-8, with or without a byte-order mark, and UTF-16 with one, which Windows PowerShell
// writes for > and Notepad for "Unicode". Produced lines, configuration files and secret files are
// all read through this package, and golang.org/x/text does the decoding.
//
// Invariants:
//   - Text that is marked as UTF-16 becomes UTF-8 without a mark. Invalid UTF-16 becomes U+FFFD.
//   - No encoding is guessed. The lines of unmarked UTF-16 and of UTF-32 cause ErrWide.
//   - Other bytes pass through unchanged, because legacy code pages cannot be distinguished from
//     each other or from binary data.
//
// Start reading at reader.go.
package charset
