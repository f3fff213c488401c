package rig

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"troupe/cmd/internal/launch"
)

// BesideKafka runs a command while Kafka runs on a temporary directory. It replaces each argument
// KAFKA with the first broker's address, PID with the last broker's process ID, and JARS with Kafka's
// class path.
func BesideKafka(ctx context.Context, k *Kafka, size int, command []string, out io.Writer) (err error) {
	if len(command) == 0 || size < 1 {
		return errors.New("--beside-kafka requires a command to run and at least one broker")
	}
	directory, err := ResultsDirectory("")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(directory)) }()
	jars, err := k.Fetch(ctx)
	if err != nil {
		return err
	}
	addresses, err := launch.FreeAddresses(2*size, 0)
	if err != nil {
		return err
	}
	brokers, processes, sys := make([]launch.Broker, size), make([]*launch.Process, size), k.System(jars)
	for i := range brokers {
		data := filepath.Join(directory, "data-"+strconv.Itoa(i))
		brokers[i] = launch.Broker{Data: data, Kafka: addresses[2*i], Peer: addresses[2*i+1]}
	}
	if size >= 3 {
		sys.Properties += "default.replication.factor=3\n" // as in Troupe
	}
	for i, b := range brokers { // none listens before a majority runs
		if err := sys.Prepare(ctx, brokers, i); err != nil {
			return err
		}
		if processes[i], err = launch.Start(sys.Command(brokers, i), b.Data+".log"); err != nil {
			return err
		}
		defer processes[i].Kill()
	}
	starting, cancel := context.WithTimeout(ctx, StartTimeout)
	defer cancel()
	for i, p := range processes {
		if err := p.AwaitListening(starting, brokers[i].Kafka); err != nil {
			return err
		}
	}
	for i := range command {
		switch command[i] {
		case "KAFKA":
			command[i] = brokers[0].Kafka
		case "JARS":
			command[i] = jars
		case "PID":
			command[i] = strconv.Itoa(processes[size-1].Cmd.Process.Pid)
		}
	}
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	c.Stdout, c.Stderr = out, out
	return c.Run()
}
