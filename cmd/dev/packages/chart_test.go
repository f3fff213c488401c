package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestChartArchive has Helm read the archive of a version whose image tag differs from it.
func TestChartArchive(t *testing.T) {
	r := release{version: "v1.2.4-0.20260102150405-0123456789ab+dirty", time: noCommit}
	body, err := writeChart(r, checkout)
	if err != nil {
		t.Fatal(err)
	}
	archive := filepath.Join(t.TempDir(), chartName(r))
	if err := os.WriteFile(archive, body, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", os.DevNull)
	values := "--set=image.repository=troupe,clusterSecret.name=troupe,monitoring.alerts.enabled=true"
	run(t, "helm", "lint", "--strict", "--kube-version=1.34.0", values, archive)
	if chart := run(t, "helm", "show", "chart", archive); !strings.Contains(chart, "\nversion: "+r.plain()+"\n") {
		t.Errorf("the chart lacks version %s:\n%s", r.plain(), chart)
	}
	rendered := run(t, "helm", "template", "--kube-version=1.34.0", values, archive)
	for _, want := range []string{`image: "troupe:` + r.tag() + `"`, "alert: TroupeBrokerDown"} {
		if !strings.Contains(rendered, want) {
			t.Errorf("the rendered chart lacks %s", want)
		}
	}
}

func TestChartIsInChecksums(t *testing.T) {
	chart := filepath.Base(one(t, ".tgz"))
	if sums, err := os.ReadFile(one(t, "SHA256SUMS")); err != nil || !strings.Contains(string(sums), "  "+chart+"\n") {
		t.Errorf("SHA256SUMS lacks %s: %v\n%s", chart, err, sums)
	}
}
