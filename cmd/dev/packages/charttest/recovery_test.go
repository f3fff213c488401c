package charttest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const dataDirectory = "/var/lib/troupe"

// setMaintenance sets the value maintenance.
func (r *release) setMaintenance(indexes ...int) {
	r.t.Helper()
	list := strings.ReplaceAll(fmt.Sprint(indexes), " ", ",")
	_, err := helm(r.t, r.kubeconfig, "upgrade", "troupe", chart, "--reuse-values", "--set-json=maintenance="+list)
	check(r.t, err)
}

// offline runs a command that must succeed in a pod, once that is in maintenance.
func (r *release) offline(index int, args ...string) string {
	r.t.Helper()
	r.awaitProbe(index, "in maintenance")
	pod, err := r.get(fmt.Sprint(core, "pods/troupe-", index))
	check(r.t, err)
	out, err := r.execAsIs(pod, args...)
	check(r.t, err)
	return out
}

// filesWith returns the files of a pod's replicas that contain a text.
func (r *release) filesWith(pod *object, text string) []string {
	paths, _ := filepath.Glob(r.podPath(pod, "volumes", "data", "replicas", "*", "*"))
	return slices.DeleteFunc(paths, func(path string) bool {
		content, _ := os.ReadFile(path)
		return !bytes.Contains(content, []byte(text))
	})
}

// TestOfflineRepair repairs a partition's only replica while the other brokers take writes. It then
// exports and deletes the original files.
func TestOfflineRepair(t *testing.T) {
	r := install(t)
	stop, pods := r.produce(), r.brokers()
	r.troupe("topic", "create", "sole", "--partitions=1", "--replicas=1")
	r.troupe("acl", "allow", "shop", "all", "topic:sole")
	client := r.externalClient(kgo.DefaultProduceTopic("sole"), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordDeliveryTimeout(waitLimit))
	for _, value := range []string{"before", "the victim", "after"} {
		check(t, client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr())
	}
	var n int
	await(t, "the record to reach its segment", func() error {
		if n = slices.IndexFunc(pods, func(pod *object) bool { return len(r.filesWith(pod, "the victim")) > 0 }); n < 0 {
			return errors.New("no pod has it")
		}
		return nil
	})
	r.setMaintenance(n)
	r.deletePods(pods[n])
	r.offline(n, "log", "verify", dataDirectory)
	pods[n] = r.brokers()[n]
	segment := r.filesWith(pods[n], "the victim")[0]
	content, err := os.ReadFile(segment)
	check(t, errors.Join(err, os.WriteFile(segment, bytes.Replace(content, []byte("victim"), []byte("VICTIM"), 1), 0)))
	r.refuses("settings.log.level=debug", "only 2 of 3 brokers are ready")
	r.offline(n, "log", "repair", dataDirectory, "--partition=sole/0", "--accept-loss")
	r.setMaintenance()
	r.awaitHealthy(3)
	if got := r.troupe("consume", "sole", "--until=end", "--accept-gaps"); got != "before\nafter\n" || survivors(pods, r.brokers()) != 3 {
		t.Errorf("the topic has %q, and %d pods were kept", got, survivors(pods, r.brokers()))
	}
	r.checkRecords(stop())

	out, err := r.execAsIs(pods[n], "log", "aside", "list", dataDirectory, "--output=json")
	var listed struct{ Entries []struct{ Name string } }
	check(t, errors.Join(err, json.Unmarshal([]byte(out), &listed)))
	entry := listed.Entries[0].Name
	archive, err := r.execAsIs(pods[n], "log", "aside", "export", dataDirectory, entry)
	check(t, err)
	files, err := output(exec.Command("tar", "-xzOf", r.write("saved.tar.gz", archive)))
	if !strings.Contains(files, "VICTIM") {
		t.Errorf("the archive lacks the damaged record: %v", err)
	}
	_, err = r.execAsIs(pods[n], "log", "aside", "delete", dataDirectory, entry, "--accept-loss")
	if left, _ := os.ReadDir(r.podPath(pods[n], "volumes", "data", "aside")); err != nil || len(left) > 0 {
		t.Errorf("%v is left: %v", left, err)
	}
}

// TestRecoveryOfAllBrokers installs the chart in maintenance, as on volumes from snapshots. Then it
// loses two volumes, and recovers the catalog and the partitions from the third.
func TestRecoveryOfAllBrokers(t *testing.T) {
	r := install(t)
	records, pods := r.produce()(), r.brokers()
	_, err := helm(t, r.kubeconfig, "uninstall", "troupe")
	check(t, err)
	r.awaitGone(pods)
	_, err = helm(t, r.kubeconfig, "install", "troupe", chart, required, values("cluster"), shortDelay,
		"--set=bootstrap=false", "--set-json=maintenance=[0,1,2]")
	check(t, err)
	for i := range 3 {
		r.offline(i, "cluster", "readmit", dataDirectory, "--accept-loss", "--all-brokers")
	}
	r.setMaintenance()
	before := r.awaitHealthy(3)
	r.checkRecords(records)

	pods = r.brokers()
	r.setMaintenance(0, 1, 2)
	r.deleteClaims(pods[0], pods[2])
	r.deletePods(pods...)
	r.offline(1, "cluster", "recover", "--from", dataDirectory, "--accept-loss")
	r.setMaintenance()
	await(t, "the replacements to join", func() error {
		now := r.brokers()
		if len(now) < 3 {
			return errors.New("a pod is missing")
		}
		out, err := r.exec(now[1], "cluster", "status", "--output=json") // fails while partitions are offline
		var s status
		if json.Unmarshal([]byte(out), &s) != nil || !s.of(now[0]).Alive || !s.of(now[2]).Alive {
			return fmt.Errorf("the brokers are %+v: %v", s.Nodes, err)
		}
		return nil
	})
	for i := range 6 {
		r.troupe("partition", "recover", fmt.Sprint(topic, "/", i), "--accept-loss", "--wait")
	}
	r.troupe("cluster", "decommission", before.of(pods[0]).Node)
	r.troupe("cluster", "decommission", before.of(pods[2]).Node)
	r.awaitHealthy(3)
	r.checkRecords(records)
}

// TestLargerVolumes changes storage.size without a restart, and replaces a volume.
func TestLargerVolumes(t *testing.T) {
	const set = "/apis/apps/v1/namespaces/" + namespace + "/statefulsets/troupe"
	r := install(t)
	pods := r.brokers()
	r.refuses("storage.size=1.5Gi", "--cascade=orphan")
	check(t, r.call("DELETE", set+"?propagationPolicy=Orphan", "", nil))
	await(t, "the StatefulSet to be deleted", func() error {
		if r.call("GET", set, "", nil) == nil {
			return errors.New("it exists")
		}
		return nil
	})
	r.refuses("storage.size=1.5Gi,replicas=2", "drain and decommission them first")
	check(t, r.upgrade("storage.size=1.5Gi"))
	check(t, r.upgrade("bootstrap=false")) // the API server has rewritten the size

	lost := r.awaitHealthy(3).of(pods[0]).Node
	r.deleteClaims(pods[0])
	r.deletePods(pods[0])
	r.awaitProbe(0, "troupe cluster decommission "+lost)
	r.troupe("cluster", "decommission", lost)
	r.awaitHealthy(3)
	claim, err := r.get(core + "persistentvolumeclaims/data-troupe-0")
	check(t, err)
	if size := claim.Spec.Resources.Requests.Storage; size != "1536Mi" || survivors(pods, r.brokers()) != 2 {
		t.Errorf("the new claim has %s, and %d pods were kept", size, survivors(pods, r.brokers()))
	}
}
