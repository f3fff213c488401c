package broker

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// membersName is the file in the data directory that lists the gossip addresses of the cluster's other brokers, as they were
// seen last. It is a help for the next start, and can be removed.
const membersName = "members"

// remembered reads whom this broker knew before.
func (b *service) remembered() []string {
	text, err := os.ReadFile(filepath.Join(b.config.Data.Directory, membersName))
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(strings.Fields(string(text)), func(address string) bool {
		_, _, err := net.SplitHostPort(address)
		return err != nil
	})
}

// remember keeps whom this broker knows, if that has changed, and returns it. Those who died are kept: they may come back.
func (b *service) remember(before []string) []string {
	var known []string
	for _, m := range b.cluster.View().Members() {
		if m.Node != b.directory.Identity().Node && m.Gossip != "" {
			known = append(known, m.Gossip)
		}
	}
	slices.Sort(known)
	if len(known) == 0 || slices.Equal(known, before) {
		return before
	}
	name := filepath.Join(b.config.Data.Directory, membersName)
	err := os.WriteFile(name+".next", []byte(strings.Join(known, "\n")+"\n"), 0o640)
	if err == nil {
		err = os.Rename(name+".next", name)
	}
	if err != nil {
		b.log.Debug("cannot save peer addresses; use --join at the next restart", "reason", err)
	}
	return known
}
