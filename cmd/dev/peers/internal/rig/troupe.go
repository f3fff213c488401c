package rig

import (
	"context"
	"os"
	"path/filepath"

	"troupe/cmd/internal/launch"
)

// TroupeSettings describes Troupe's durability, which is not configurable.
const TroupeSettings = "fsync before every ack (always)"

// CheckBuilt returns an error if a binary of Troupe is missing.
func CheckBuilt(binary string) error {
	if _, err := os.Stat(binary); err != nil {
		return Unavailablef("%s not found; run `make build`", binary)
	}
	return nil
}

// StartTroupe starts a single broker, and returns the address of its Kafka listener or of its native
// one.
func StartTroupe(ctx context.Context, binary, directory string, kafka bool) (*Server, string, error) {
	if err := CheckBuilt(binary); err != nil {
		return nil, "", err
	}
	free, err := launch.FreeAddresses(4, 0)
	if err != nil {
		return nil, "", err
	}
	b := launch.Broker{Data: filepath.Join(directory, "data"), Native: free[0], Peer: free[1], Gossip: free[2]}
	if kafka {
		b.Kafka, b.Native = b.Native, free[3]
	}
	s, err := startBroker(ctx, launch.Troupe{Binary: binary}, []launch.Broker{b}, 0)
	return s, free[0], err
}
