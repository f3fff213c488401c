package kafka

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Unsupported describes the API and version of the next request if Take will refuse it for those,
// and otherwise returns "". An ApiVersions that is too new does not count: clients negotiate with it.
func (s *Session) Unsupported(payload []byte) string {
	if s.login.bare || len(payload) < fixedHeaderBytes {
		return ""
	}
	key, version := int16(binary.BigEndian.Uint16(payload)), int16(binary.BigEndian.Uint16(payload[2:]))
	a := s.lookUp(key)
	if a == nil {
		return fmt.Sprintf("%s version %d (API key %d has no supported version)", kmsg.NameForKey(key), version, key)
	}
	oldest := a.minVersion
	if key == kmsg.Produce.Int16() {
		oldest = batchVersion
	}
	if key == keyApiVersions || oldest <= version && version <= a.maxVersion {
		return ""
	}
	return fmt.Sprintf("%s version %d (supported versions are %d to %d)", a.name, version, oldest, a.maxVersion)
}
