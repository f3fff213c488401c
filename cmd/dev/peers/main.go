package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"troupe/cmd/dev/peers/internal/compact"
	"troupe/cmd/dev/peers/internal/costs"
	"troupe/cmd/dev/peers/internal/crowd"
	"troupe/cmd/dev/peers/internal/figures"
	"troupe/cmd/dev/peers/internal/httpapi"
	"troupe/cmd/dev/peers/internal/idle"
	"troupe/cmd/dev/peers/internal/keys"
	"troupe/cmd/dev/peers/internal/logins"
	"troupe/cmd/dev/peers/internal/memory"
	"troupe/cmd/dev/peers/internal/migrate"
	"troupe/cmd/dev/peers/internal/nats"
	"troupe/cmd/dev/peers/internal/pgo"
	"troupe/cmd/dev/peers/internal/rehearsal"
	"troupe/cmd/dev/peers/internal/scheduled"
	"troupe/cmd/dev/peers/internal/startup"
	"troupe/cmd/dev/peers/internal/streams"
	"troupe/cmd/dev/peers/internal/suite"
	"troupe/cmd/dev/peers/internal/tiered"
	"troupe/cmd/dev/peers/internal/transactions"
	"troupe/cmd/dev/peers/internal/verify"
	"troupe/cmd/dev/peers/internal/volume"
)

var commands = map[string]func(ctx context.Context, arguments []string, out io.Writer) error{
	"compact":      compact.Run,
	"costs":        costs.Run,
	"crowd":        crowd.Run,
	"figures":      figures.Run,
	"http":         httpapi.Run,
	"idle":         idle.Run,
	"kafka":        suite.Versus,
	"keys":         keys.Run,
	"logins":       logins.Run,
	"memory":       memory.Run,
	"migrate":      migrate.Run,
	"pgo":          pgo.Run,
	"queues":       suite.Queues,
	"rehearse":     rehearsal.Run,
	"report":       suite.Report,
	"scheduled":    scheduled.Run,
	"small":        nats.Small,
	"startup":      startup.Run,
	"streams":      streams.Run,
	"tiered":       tiered.Run,
	"transactions": transactions.Run,
	"verify":       verify.Run,
	"volume":       volume.Run,
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	command, arguments := nats.Compare, os.Args[1:]
	if len(arguments) > 0 && commands[arguments[0]] != nil {
		command, arguments = commands[arguments[0]], arguments[1:]
	}
	if err := command(ctx, arguments, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}
