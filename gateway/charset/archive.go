package charset

import "bytes"

// ArchiveBytes is how many bytes of a file Archive looks at.
const ArchiveBytes = 10

// archiveFormats lists the compressed formats that logs and exports come in, by their first bytes.
var archiveFormats = []struct{ magic, name, command string }{
	{"\x1f\x8b\x08", "gzip", "gzip -dc"},
	{"\x28\xb5\x2f\xfd", "zstd", "zstd -dc"},
	{"\xfd7zXZ\x00", "xz", "xz -dc"},
	{"\x04\x22\x4d\x18", "lz4", "lz4 -dc"},
	{"BZh91AY&SY", "bzip2", "bzip2 -dc"},
	{"PK\x03\x04", "zip", "unzip -p"},
}

// Archive returns the format of a compressed file and the command that unpacks it. Both are empty for any other file.
func Archive(head []byte) (format, command string) {
	for _, f := range archiveFormats {
		if bytes.HasPrefix(head, []byte(f.magic)) {
			return f.name, f.command
		}
	}
	return "", ""
}
