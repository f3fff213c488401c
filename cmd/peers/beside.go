package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
)

// besideKafka runs a command while Kafka runs on a temporary directory. It replaces each argument
// KAFKA with Kafka's address.
func besideKafka(ctx context.Context, k *kafka, command []string, out io.Writer) (err error) {
	if len(command) == 0 {
		return errors.New("--beside-kafka requires a command to run")
	}
	directory, err := prepare("")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(directory)) }()
	s, address, err := k.start(ctx, directory)
	if err != nil {
		return err
	}
	defer s.Stop()
	for i := range command {
		if command[i] == "KAFKA" {
			command[i] = address
		}
	}
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	c.Stdout, c.Stderr = out, out
	return c.Run()
}
