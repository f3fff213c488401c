package serve

import (
	"fmt"
	"math/rand/v2"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/broker"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/internal/offline"
	"troupe/cmd/troupe/terminal"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// InitCommand returns `troupe init`.
func InitCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "init DIR",
		Short: "Initialize the data directory of a new broker",
		Long: `Initialize DIR as the data directory of a new broker, and print the broker's ID. A broker refuses
an empty directory if it has a cluster secret but no --join, or runs with --require-initialized.

Run this command before the broker's first start, and again after replacing a disk. Mount the disk
first, and run the command as the user that runs the broker. Do not run it from a startup script: if
the disk failed to mount, the script would initialize the empty mount point.

The broker joins or creates a cluster when it first starts. If DIR is already initialized, the
command fails and changes nothing.`,
		Example: `  sudo -u troupe troupe init /var/lib/troupe`,
		Args:    cli.OneDirectory,
		RunE:    func(_ *cobra.Command, arguments []string) error { return initDirectory(s, arguments[0]) },
	}
}

// checkDirectory rejects a new data directory whose path has ~ or a variable, and warns about an
// existing one.
func checkDirectory(s *cli.Session, path string) error {
	warning, err := config.CheckDirectory(path)
	if err != nil {
		return terminal.Usagef("invalid data directory %q: %v", path, err)
	}
	if warning != "" {
		fmt.Fprintln(s.Problems, "troupe: warning: "+warning)
	}
	return nil
}

func initDirectory(s *cli.Session, path string) error {
	if err := checkDirectory(s, path); err != nil {
		return err
	}
	switch node, err := initialize(path); {
	case err != nil:
		return err
	case node == 0:
		return fmt.Errorf("%s is already a broker's data directory; nothing was changed", path)
	default:
		return view.PrintNode(s, "initialized the data directory of broker %v", node)
	}
}

// initialize returns the ID of the new broker, or 0 if the directory is already initialized.
func initialize(path string) (id.Node, error) {
	switch initialized, err := directory.Initialized(path); {
	case err != nil:
		return 0, broker.CannotOpen(path, err)
	case initialized:
		return 0, nil
	}
	d, err := directory.OpenDirectory(path, directory.Options{
		Holder: offline.HolderOf("init"), Random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
	})
	if err != nil {
		return 0, broker.CannotOpen(path, err)
	}
	node := d.Identity().Node
	return node, d.Close()
}
