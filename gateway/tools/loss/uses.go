package loss

import (
	"errors"
	"fmt"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/clienttext"
)

const maxUses = 5

// Uses describes a topic's latest clients, given the result of listing them.
func Uses(list *protocol.ListClientsResponse, err error) []string {
	switch {
	case errors.Is(err, protocol.CodeNotAuthorized):
		return []string{"its clients are hidden: requires the describe permission on the cluster"}
	case err != nil:
		return []string{"its clients are unknown: the broker did not list them"}
	}
	lines := clienttext.Uses(list)
	if len(lines) == 0 {
		lines = []string{"no client was seen using it in the last " + clienttext.History(list)}
	} else if more := len(lines) - maxUses; more > 0 {
		lines = append(lines[:maxUses], fmt.Sprintf("and %d more", more))
	}
	return append(lines, clienttext.Caveats(list)...)
}
