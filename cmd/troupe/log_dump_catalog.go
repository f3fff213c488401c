package main

import (
	"encoding/json"
	"fmt"
	"strings"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/wal"
)

// commandBytes limits the decompressed size of one entry of the catalog's log.
const commandBytes = 4 << 20

// commandsIn describes the commands in an entry of the catalog's log. The key types marshal stored
// credentials as "(hidden)".
func commandsIn(f wal.Stretch) (all []string) {
	if f.Bad || f.Frame.Entry.Type != partitions.EntryBatch {
		return nil
	}
	records, err := batch.Decode(nil, f.Frame.Entry.Payload, commandBytes)
	if err != nil {
		return []string{oneLine(err)}
	}
	for _, r := range records {
		c, err := catalog.Decode(r.Value)
		if err != nil {
			all = append(all, oneLine(err))
			continue
		}
		body, err := json.Marshal(c)
		if err != nil {
			body = []byte(oneLine(err))
		}
		all = append(all, fmt.Sprintf("%s %s", strings.TrimPrefix(fmt.Sprintf("%T", c), "catalog."), body))
	}
	return all
}
