package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"troupe/cmd/internal/launch"
)

// pair is two instances of Visits that answer interactive queries.
type pair struct {
	*visitsJob
	servers  []string
	apps     []instance // those that run, in the order of servers
	standbys int
}

// queryStandbys restarts two instances without standbys and then with one, and kills one instance.
// After each step, interactive queries must find every key. No instance may restore a record.
func queryStandbys(ctx context.Context, t *trial) (string, error) {
	j, err := groupVisits.newJob(t)
	if err != nil {
		return "", err
	}
	p := &pair{visitsJob: j}
	if p.servers, err = launch.FreeAddresses(2, t.port); err != nil {
		return "", err
	}
	err = errors.Join(j.createInput(ctx), t.cluster.setGroupConfigs(ctx, streamsID, map[string]string{
		"streams.session.timeout.ms": "15000", "streams.heartbeat.interval.ms": "1000",
		"streams.initial.rebalance.delay.ms": "10000", // Both instances must join before it ends.
	}))
	if err != nil {
		return "", err
	}
	part := len(j.lines) / 5
	for _, step := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"first start", func(ctx context.Context) error { return p.startBoth(ctx, "first") }},
		{"cold start", func(ctx context.Context) error { return p.restartBoth(ctx, "second") }},
		{"adding standbys", p.addStandbys},
		{"cold start with standbys", func(ctx context.Context) error { return p.restartBoth(ctx, "third") }},
		{"killing an instance", p.killSecond},
	} {
		j.logf("%s", step.name)
		if err := step.run(ctx); err != nil {
			return "", fmt.Errorf("%s: %w", step.name, err)
		}
		if err := p.process(ctx, part); err != nil {
			return "", fmt.Errorf("after %s: %w", step.name, err)
		}
	}
	return fmt.Sprintf("two cold starts and a failover restored nothing; queries found all %d keys", len(j.want)), nil
}

func (p *pair) startBoth(ctx context.Context, run string) error {
	p.apps = nil
	for i, server := range p.servers {
		app, err := p.start(fmt.Sprint("instance-", i), run, map[string]string{"application.server": server})
		if err != nil {
			return err
		}
		p.apps = append(p.apps, app)
	}
	_, err := p.awaitGroup(ctx, "Stable", len(p.apps))
	return err
}

// restartBoth starts the instances again on their state, after the group has become empty.
func (p *pair) restartBoth(ctx context.Context, run string) error {
	if err := p.stop(ctx, "leave", p.apps...); err != nil {
		return err
	}
	if _, err := p.awaitGroup(ctx, "Empty", 0); err != nil {
		return err
	}
	return p.startBoth(ctx, run)
}

func (p *pair) addStandbys(ctx context.Context) error {
	p.standbys = 1
	return p.cluster.setGroupConfigs(ctx, streamsID, map[string]string{"streams.num.standby.replicas": "1"})
}

func (p *pair) killSecond(ctx context.Context) error {
	p.apps[1].Kill()
	p.apps, p.servers, p.standbys = p.apps[:1], p.servers[:1], 0
	_, err := p.awaitGroup(ctx, "Stable", 1)
	return err
}

// process writes n lines, and waits until queries find the new counts. No instance may have
// restored a record.
func (p *pair) process(ctx context.Context, n int) error {
	if err := errors.Join(p.write(ctx, n), p.awaitProcessed(ctx, p.apps[0])); err != nil {
		return err
	}
	if err := p.apps[0].await(ctx, p.timeout, p.checkQueries); err != nil {
		return err
	}
	for _, app := range p.apps {
		if n := app.restored(); n > 0 {
			return fmt.Errorf("an instance restored %d records; see %s", n, app.logFile)
		}
	}
	return nil
}

// checkQueries asks each instance where every key is, and looks it up there, in the standbys too.
func (p *pair) checkQueries(ctx context.Context) error {
	active, all := map[string]map[string]int{}, map[string]map[string]int{}
	for _, server := range p.servers {
		activeText, activeErr := query(ctx, server, "/active", "")
		allText, allErr := query(ctx, server, "/all", "")
		if err := errors.Join(activeErr, allErr); err != nil {
			return err
		}
		active[server], all[server] = parseCounts(activeText), parseCounts(allText)
	}
	keys := strings.Join(slices.Sorted(maps.Keys(p.want)), "\n")
	for _, server := range p.servers {
		places, err := query(ctx, server, "/where", keys)
		if err != nil {
			return err
		}
		found := map[string]int{}
		for line := range strings.Lines(places) {
			fields := strings.Fields(line)
			if len(fields) != 2+p.standbys {
				return fmt.Errorf("%s answers %q, want a key, its server and %d standbys", server, fields, p.standbys)
			}
			key, owner := fields[0], fields[1]
			found[key] = active[owner][key]
			for _, standby := range fields[2:] {
				if got := all[standby][key]; standby == owner || got != p.want[key] {
					return fmt.Errorf("%s answers %q, and the standby has count %d, want %d",
						server, fields, got, p.want[key])
				}
			}
		}
		if err := compareTables(found, p.want); err != nil {
			return fmt.Errorf("at the servers that %s names: %w", server, err)
		}
	}
	return nil
}

// query sends a request to the application.server of an instance.
func query(ctx context.Context, server, path, body string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+server+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s%s: %s: %s", server, path, resp.Status, text)
	}
	return string(text), err
}
