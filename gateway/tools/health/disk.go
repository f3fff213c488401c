package health

import (
	"fmt"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// Disk is the file system of a broker's data directory, in bytes.
type Disk struct {
	// Used is Total minus Free. It includes other programs' files, and blocks reserved for root.
	Used  int64 `json:"used_bytes"`
	Free  int64 `json:"free_bytes"`
	Total int64 `json:"total_bytes"`
	// Reserve is the free space below which the broker rejects writes.
	Reserve int64 `json:"reserve_bytes"`
}

// diskOf returns a broker's disk, or nil if the broker has not reported it.
func diskOf(n protocol.ClusterNode) *Disk {
	if n.DiskTotal <= 0 {
		return nil
	}
	return &Disk{Used: max(0, n.DiskTotal-n.DiskFree), Free: n.DiskFree, Total: n.DiskTotal, Reserve: n.DiskReserve}
}

// String returns the usage as in "12 GiB/50 GiB (24%)", or "-" for nil.
func (d *Disk) String() string {
	if d == nil {
		return "-"
	}
	return fmt.Sprintf("%s/%s (%.0f%%)", display.BytesText(d.Used), display.BytesText(d.Total),
		100*float64(d.Used)/float64(d.Total))
}
