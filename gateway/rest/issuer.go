package rest

import (
	"strconv"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// issuer identifies the history of a cluster in which a cursor is valid. Offsets and topic IDs repeat in
// other clusters. Offsets also repeat in the same one, after a broker has been readmitted with an older copy
// of its disk. Its text is:
//
//	<cluster, hex>             if no broker was ever readmitted
//	<cluster, hex>-<era, hex>
type issuer struct {
	cluster id.Cluster
	era     uint64
}

// awaitEra waits until this broker knows the era. After a readmission, its partitions without other replicas
// serve earlier than that.
func (c *call) awaitEra() error {
	return c.retry(func() error {
		if c.Rejoining != nil && c.Rejoining() {
			return protocol.NewError(protocol.CodeNotReady, "this broker was restored from a copy, and has not "+
				"reached the catalog's leader yet")
		}
		return nil
	})
}

func (i issuer) String() string {
	if i.era == 0 {
		return i.cluster.String()
	}
	return i.cluster.String() + "-" + strconv.FormatUint(i.era, 16)
}

func parseIssuer(text string) (i issuer, ok bool) {
	text, era, hasEra := strings.Cut(text, "-")
	cluster, err := strconv.ParseUint(text, 16, 64)
	if i.cluster = id.Cluster(cluster); err == nil && hasEra {
		i.era, err = strconv.ParseUint(era, 16, 64)
	}
	return i, err == nil
}
