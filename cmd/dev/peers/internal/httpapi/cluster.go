package httpapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/launch"
)

const (
	valueBytes = 100
	// stallTimeout bounds each wait for a server or a client that should be making progress.
	stallTimeout = 90 * time.Second
)

// cluster is a set of brokers with REST listeners.
type cluster struct {
	rig.Cluster
	launch.Troupe
	rest []string // the listeners' addresses
}

// Command implements launch.System.
func (c *cluster) Command(brokers []launch.Broker, i int) *exec.Cmd {
	cmd := c.Troupe.Command(brokers, i)
	cmd.Args = append(cmd.Args, "--rest", c.rest[i])
	return cmd
}

func (r *run) newCluster(name string, flags ...string) *cluster {
	if r.profile {
		flags = append(flags, "--pprof")
	}
	return &cluster{
		Cluster: rig.Cluster{Directory: filepath.Join(r.directory, name)}, Troupe: launch.Troupe{Binary: r.troupe, Flags: flags},
	}
}

// start starts n brokers, and creates topics with a replica on each. The caller must call Close, even after
// an error.
func (c *cluster) start(ctx context.Context, n, partitions int, topics ...string) (err error) {
	if err := rig.CheckBuilt(c.Binary); err != nil {
		return err
	}
	if c.rest, err = launch.FreeAddresses(n, rig.FirstPort-100); err != nil {
		return err
	}
	if err := c.Start(ctx, c, n); err != nil {
		return err
	}
	for i, b := range c.Layout {
		c.HTTP = append(c.HTTP, b.HTTP)
		if err := c.awaitReady(ctx, i); err != nil {
			return err
		}
	}
	for _, name := range topics {
		if err := (workload.Topic{Name: name, Partitions: partitions, Replicas: n}).Create(ctx, c.Seeds); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) awaitReady(ctx context.Context, i int) error {
	return rig.AwaitFor(ctx, stallTimeout, "wait for a broker", func() error {
		if err := send(ctx, http.MethodGet, "http://"+c.HTTP[i]+"/readyz", ""); err != nil {
			return err
		}
		return send(ctx, http.MethodGet, "http://"+c.rest[i]+"/", "")
	})
}

// admin runs a troupe command. It retries, because a new cluster may not have reached its feature level.
func (c *cluster) admin(ctx context.Context, arguments ...string) error {
	return rig.AwaitFor(ctx, stallTimeout, "run troupe "+arguments[0], func() error {
		return launch.Run(exec.CommandContext(ctx, c.Binary, append(arguments, "--broker", c.Layout[0].Native)...))
	})
}

// measure runs load, which should take about d, and returns the CPU seconds of all servers and
// the peak memory of the largest.
func (r *run) measure(ctx context.Context, c *rig.Cluster, name string, d time.Duration,
	load func() error) (cpu, peakMB float64, err error) {
	c.ResetPeakRSS()
	before := c.CPU()
	if r.profile {
		err = c.SaveProfiles(ctx, filepath.Join(r.directory, name), d, load)
	} else {
		err = load()
	}
	return c.CPU() - before, float64(c.PeakRSS()) / 1e6, err
}

var httpClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 32, DisableCompression: true}}

// exchange sends a request, and reads the whole response. header has names and values in turn.
func exchange(ctx context.Context, method, url, body string, header ...string) (*http.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	req.Header.Set("Content-Type", "text/plain")
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp, text, err
}

// send is exchange for a request that must succeed.
func send(ctx context.Context, method, url, body string) error {
	resp, text, err := exchange(ctx, method, url, body)
	if err == nil && resp.StatusCode/100 != 2 {
		return fmt.Errorf("%s %s: %s: %.200s", method, url, resp.Status, text)
	}
	return err
}

// The outside packages.
var (
	nodePackages   = []string{"@durable-streams/server@0.3.7", "eventsource@4.1.1"}
	pythonPackages = []string{"httpx==0.29.0", "httpx-sse==0.4.3"}
)

// node returns a command that runs a module, which may import nodePackages.
func (r *run) node(ctx context.Context, source string, arguments ...string) (*exec.Cmd, error) {
	directory, err := r.install(ctx, "http-node", nodePackages,
		append([]string{"npm", "install", "--prefix", ".", "--ignore-scripts", "--save-exact"}, nodePackages...))
	cmd := exec.Command("node", append([]string{"--input-type=module", "--eval", source}, arguments...)...)
	cmd.Dir = directory
	return cmd, err
}

// python returns a command that runs a program, which may import pythonPackages.
func (r *run) python(ctx context.Context, source string, arguments ...string) (*exec.Cmd, error) {
	directory, err := r.install(ctx, "http-python", pythonPackages, []string{"python3", "-m", "venv", "."},
		append([]string{"bin/python", "-m", "pip", "install", "--quiet"}, pythonPackages...))
	return exec.Command(filepath.Join(directory, "bin", "python"), append([]string{"-c", source}, arguments...)...), err
}

// install runs commands in a directory of the cache, unless that has the packages already.
func (r *run) install(ctx context.Context, name string, packages []string, commands ...[]string) (string, error) {
	directory, err := rig.ResultsDirectory(filepath.Join(r.cache, name))
	if err != nil {
		return "", err
	}
	marker, wanted := filepath.Join(directory, "installed"), strings.Join(packages, " ")
	if text, _ := os.ReadFile(marker); string(text) == wanted {
		return directory, nil
	}
	for _, line := range commands {
		cmd := exec.CommandContext(ctx, line[0], line[1:]...)
		cmd.Dir = directory
		if err := launch.Run(cmd); err != nil {
			return "", rig.Unavailablef("cannot install %s: %v", wanted, err)
		}
	}
	return directory, os.WriteFile(marker, []byte(wanted), 0o644)
}

// require returns an error if a program is not in PATH.
func require(programs ...string) error {
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			return rig.Unavailablef("%s not found; install the package of that name", name)
		}
	}
	return nil
}
