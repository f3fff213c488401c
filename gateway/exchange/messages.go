package exchange

import (
	"fmt"
	"strconv"

	"troupe/partitions/catalog"
)

// What an operator can do about a limit on connections. A server's problems and the cluster's notices
// give the same advice.
const (
	ConnectionAdvice     = "look for a client that leaks connections, or raise gateway.connections and the open file limit"
	UserConnectionAdvice = "look for a client that leaks connections, or raise gateway.connections_per_user"
)

// Quote quotes a name as the client wrote it. It truncates overlong names, so that a response
// cannot be many times larger than its request.
func Quote(name string) string {
	if len(name) <= catalog.MaxNameBytes {
		return strconv.Quote(name)
	}
	return fmt.Sprintf("%q... (%d bytes)", name[:32], len(name))
}
