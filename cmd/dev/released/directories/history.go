package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
)

// fillWithHistory is fillWithFeatures on a cluster with a compacted register, a trimmed catalog, the
// settings of feature levels 18 and 19, and a demoted broker.
func fillWithHistory(c *cluster) error {
	nodes, err := c.run("", "cluster", "nodes", "--output", "json")
	if err != nil {
		return err
	}
	node := regexp.MustCompile(`"node": "(\w+)"`).FindStringSubmatch(nodes)
	if node == nil {
		return fmt.Errorf("no broker is listed in %s", nodes)
	}
	const healthy = "cluster status --exit-when-healthy --interval 100ms --timeout 60s"
	err = c.each(
		line{"", "topic create deleted --partitions 100"},
		line{"", healthy},
		line{"", "topic delete deleted"},
		line{"", "cluster settings --set auto.demotion.enable=false --set oidc.audience_claim=client_id " +
			"--set oidc.fallback_user_claim=azp --secret-file " + filepath.Join(c.data(0), "secret")},
		line{"", "cluster demote " + node[1]},
		line{"", "topic create altered"},
	)
	if err != nil {
		return err
	}
	if err := errors.Join(c.trimCatalog("altered"), c.each(line{"", "topic delete altered"})); err != nil {
		return err
	}
	return fillWithFeatures(c)
}

// trimCatalog gives a topic large settings, which compress well, until the catalog's log is trimmed.
func (c *cluster) trimCatalog(topic string) error {
	const maxChanges = 1000
	fmt.Fprintf(c.transcript, "# two large settings of topic %s change until the catalog's log is trimmed\n", topic)
	for i := range maxChanges {
		setting := fmt.Sprintf(".replication.throttled.replicas=%s0:%d", strings.Repeat("0:0,", 8000), i)
		if _, err := c.run("", "topic", "alter", topic, "--set", "leader"+setting, "--set", "follower"+setting); err != nil {
			return err
		}
		if i%20 == 0 {
			described, err := c.run("", "topic", "describe", "__catalog", "--output", "json")
			if err != nil || !strings.Contains(described, `"log_start": 0`) {
				return err
			}
		}
	}
	return fmt.Errorf("the catalog's log is not trimmed after %d changes", maxChanges)
}
