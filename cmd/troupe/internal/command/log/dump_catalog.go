package log

import (
	"encoding/json"
	"fmt"
	"strings"

	"troupe/cmd/troupe/internal/cli"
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
		return []string{cli.OneLine(err)}
	}
	for _, r := range records {
		c, err := catalog.Decode(r.Value)
		if err != nil {
			all = append(all, cli.OneLine(err))
			continue
		}
		body, err := json.Marshal(c)
		if err != nil {
			body = []byte(cli.OneLine(err))
		}
		all = append(all, fmt.Sprintf("%s %s", strings.TrimPrefix(fmt.Sprintf("%T", c), "catalog."), body))
	}
	return all
}
