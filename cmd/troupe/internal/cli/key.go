package cli

import (
	"encoding/base64"
	"encoding/hex"

	"troupe/cmd/troupe/terminal"
)

// DecodeKey returns the bytes of a key on the command line.
func DecodeKey(text, encoding string) (key []byte, err error) {
	switch encoding {
	case "text":
		return []byte(text), nil
	case "hex":
		key, err = hex.DecodeString(text)
	case "base64":
		key, err = base64.StdEncoding.DecodeString(text)
	default:
		return nil, terminal.Usagef("invalid value %q for --key-encoding: must be text, hex or base64", encoding)
	}
	if err != nil {
		return nil, terminal.Usagef("invalid %s key %q: %v", encoding, text, err)
	}
	return key, nil
}
