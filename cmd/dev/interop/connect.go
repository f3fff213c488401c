package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

const (
	connectOutput = "lines"
	// The connector copies this many more lines with each new configuration.
	connectStep = 1_000
)

// connectWorker is a distributed Connect worker with the connector of clients/java/LineSource.java.
type connectWorker struct {
	*trial
	*program
	lines []logLine
}

// restoreConnect has a connector copy half of the access log through several configurations, and
// deletes a second connector. After the worker's topics have been compacted and the brokers killed,
// a new worker starts while one broker is down. It must have the same connectors and offsets, and copy
// the rest without duplicates.
func restoreConnect(ctx context.Context, t *trial) (string, error) {
	w := &connectWorker{trial: t}
	if err := w.prepare(ctx); err != nil {
		return "", err
	}
	half := len(w.lines) / 2
	if err := w.firstRun(ctx, half); err != nil {
		return "", fmt.Errorf("first worker: %w", err)
	}
	var figures []string
	for _, topic := range []string{"connect-offsets", "connect-configs", "connect-status"} {
		log, ends, err := t.cluster.awaitCompacted(ctx, topic)
		if err != nil {
			return "", err
		}
		figures = append(figures, fmt.Sprintf("%s (%d of %d records left after compaction)", topic, log.len(), sum(ends)))
	}
	if err := t.killEachBroker(ctx); err != nil {
		return "", err
	}
	// The worker creates its topics at every start, with Connect's default replication factor of 3.
	const down = brokerCount - 1
	t.logf("stopping broker %d", down)
	if err := t.cluster.stop(ctx, down, syscall.SIGTERM); err != nil {
		return "", err
	}
	if err := t.cluster.awaitFailover(ctx, down); err != nil {
		return "", err
	}
	if err := w.secondRun(ctx, half); err != nil {
		return "", fmt.Errorf("second worker: %w", err)
	}
	if err := t.cluster.start(down); err != nil {
		return "", err
	}
	if err := t.cluster.awaitHealthy(ctx); err != nil {
		return "", err
	}
	copied, _, err := t.cluster.readKeyedLog(ctx, connectOutput)
	if err != nil {
		return "", err
	}
	if records, distinct := copied.len(), copied.latest().len(); records != len(w.lines) || distinct != records {
		return "", fmt.Errorf("%d lines were copied, %d of them distinct; want %d", records, distinct, len(w.lines))
	}
	return fmt.Sprintf("restored with one broker down from %s; %d lines copied once",
		strings.Join(figures, ", "), len(w.lines)), nil
}

// prepare writes the worker's files and creates the connector's topic.
func (w *connectWorker) prepare(ctx context.Context) (err error) {
	if w.lines, err = readAccessLog(w.dirs); err != nil {
		return err
	}
	var text bytes.Buffer
	for _, line := range w.lines {
		fmt.Fprintln(&text, line.text)
	}
	const converter = "org.apache.kafka.connect.storage.StringConverter"
	return errors.Join(
		os.WriteFile(w.file("access.log"), text.Bytes(), 0o644),
		writeProperties(w.file("connect.properties"), map[string]string{
			"bootstrap.servers":         w.cluster.bootstrap(),
			"group.id":                  "connect",
			"listeners":                 "http://" + w.cluster.layout.spare,
			"key.converter":             converter,
			"value.converter":           converter,
			"config.storage.topic":      "connect-configs",
			"offset.storage.topic":      "connect-offsets",
			"offset.storage.partitions": "3",
			"status.storage.topic":      "connect-status",
			"offset.flush.interval.ms":  "100",
			"plugin.discovery":          "service_load",
		}, "config.storage.", "offset.storage.", "status.storage."),
		w.cluster.createTopics(ctx, []string{connectOutput}, 1, nil))
}

func (w *connectWorker) start(name string) (err error) {
	w.program, err = w.startProgram(name, "tools", "org.apache.kafka.connect.cli.ConnectDistributed",
		w.file("connect.properties"))
	return err
}

func (w *connectWorker) firstRun(ctx context.Context, lines int) error {
	if err := w.start("connect-first"); err != nil {
		return err
	}
	if err := w.configure(ctx, "deleted", 0); err != nil {
		return err
	}
	for n := connectStep; n <= lines; n += connectStep {
		if err := w.copyLines(ctx, n); err != nil {
			return err
		}
	}
	if err := w.request(ctx, http.MethodDelete, "/deleted", nil, nil); err != nil {
		return err
	}
	w.Signal(syscall.SIGTERM)
	return w.wait(ctx, w.timeout)
}

func (w *connectWorker) secondRun(ctx context.Context, copied int) error {
	if err := w.start("connect-second"); err != nil {
		return err
	}
	// Until it is ready, a worker lists no connectors.
	if err := w.call(ctx, http.MethodGet, "/health", nil, nil); err != nil {
		return err
	}
	var names []string
	var config map[string]string
	if err := w.request(ctx, http.MethodGet, "", nil, &names); err != nil {
		return err
	}
	if !slices.Equal(names, []string{"kept"}) {
		return fmt.Errorf("the connectors are %q, want only \"kept\"", names)
	}
	if err := w.request(ctx, http.MethodGet, "/kept/config", nil, &config); err != nil {
		return err
	}
	if config["lines"] != strconv.Itoa(copied) {
		return fmt.Errorf("the configuration is %v, want lines=%d", config, copied)
	}
	if err := w.checkOffsets(ctx, copied); err != nil {
		return err
	}
	return w.copyLines(ctx, len(w.lines))
}

// configure creates or updates a connector.
func (w *connectWorker) configure(ctx context.Context, name string, lines int) error {
	return w.request(ctx, http.MethodPut, "/"+name+"/config", map[string]string{
		"connector.class": "LineSource", "file": w.file("access.log"), "lines": strconv.Itoa(lines), "topic": connectOutput,
	}, nil)
}

// copyLines has the connector copy the first n lines, and waits until their offsets are committed.
func (w *connectWorker) copyLines(ctx context.Context, n int) error {
	w.logf("copying up to line %d", n)
	if err := w.configure(ctx, "kept", n); err != nil {
		return err
	}
	return w.await(ctx, w.timeout, func(ctx context.Context) error { return w.checkOffsets(ctx, n) })
}

// checkOffsets returns an error unless the committed source offsets are those of the first n lines.
func (w *connectWorker) checkOffsets(ctx context.Context, n int) error {
	var resp struct {
		Offsets []struct {
			Partition struct{ Address string }
			Offset    struct{ Line int }
		}
	}
	if err := w.request(ctx, http.MethodGet, "/kept/offsets", nil, &resp); err != nil {
		return err
	}
	got, want := map[string]int{}, map[string]int{}
	for _, o := range resp.Offsets {
		got[o.Partition.Address] = o.Offset.Line
	}
	for i, line := range w.lines[:n] {
		want[line.address] = i
	}
	if err := compareTables(got, want); err != nil {
		return fmt.Errorf("source offsets: %w", err)
	}
	return nil
}

// request calls the REST API below /connectors.
func (w *connectWorker) request(ctx context.Context, method, path string, body, result any) error {
	return w.call(ctx, method, "/connectors"+path, body, result)
}

// call calls the REST API. It retries while the worker starts or rebalances.
func (w *connectWorker) call(ctx context.Context, method, path string, body, result any) error {
	var payload []byte
	if body != nil {
		var err error
		if payload, err = json.Marshal(body); err != nil {
			return err
		}
	}
	url := "http://" + w.cluster.layout.spare + path
	return w.await(ctx, w.timeout, func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(payload))
		if err != nil {
			return err
		}
		req.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		switch {
		case err != nil:
			return err
		case resp.StatusCode >= http.StatusMultipleChoices:
			return fmt.Errorf("%s %s: %s: %s", method, url, resp.Status, text)
		case result != nil:
			return json.Unmarshal(text, result)
		}
		return nil
	})
}
