package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"troupe/cmd/peers/internal/compact"
	"troupe/cmd/peers/internal/costs"
	"troupe/cmd/peers/internal/crowd"
	"troupe/cmd/peers/internal/figures"
	"troupe/cmd/peers/internal/httpapi"
	"troupe/cmd/peers/internal/idle"
	"troupe/cmd/peers/internal/logins"
	"troupe/cmd/peers/internal/memory"
	"troupe/cmd/peers/internal/migrate"
	"troupe/cmd/peers/internal/nats"
	"troupe/cmd/peers/internal/pgo"
	"troupe/cmd/peers/internal/rehearsal"
	"troupe/cmd/peers/internal/scheduled"
	"troupe/cmd/peers/internal/startup"
	"troupe/cmd/peers/internal/streams"
	"troupe/cmd/peers/internal/suite"
	"troupe/cmd/peers/internal/tiered"
	"troupe/cmd/peers/internal/transactions"
	"troupe/cmd/peers/internal/verify"
	"troupe/cmd/peers/internal/volume"
)

var commands = map[string]func(ctx context.Context, arguments []string, out io.Writer) error{
	"compact":      compact.Run,
	"costs":        costs.Run,
	"crowd":        crowd.Run,
	"figures":      figures.Run,
	"http":         httpapi.Run,
	"idle":         idle.Run,
	"kafka":        suite.Versus,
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
