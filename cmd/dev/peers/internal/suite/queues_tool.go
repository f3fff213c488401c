package suite

import (
	"bufio"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/launch"
)

//go:embed share_perf.java
var sharePerfSource []byte

// sharePerf is a JVM that runs Kafka's ShareConsumerPerformance on request.
type sharePerf struct {
	command *exec.Cmd
	in      io.Writer
	out     *bufio.Scanner
	log     *os.File
	groups  int // each run has a new share group
}

// startSharePerf starts the JVM. It is killed when ctx is done.
func startSharePerf(ctx context.Context, cache, directory string) (*sharePerf, error) {
	jars, err := (&rig.Kafka{Cache: cache}).Fetch(ctx)
	if err != nil {
		return nil, err
	}
	source := filepath.Join(directory, "SharePerf.java")
	if err := os.WriteFile(source, sharePerfSource, 0o644); err != nil {
		return nil, err
	}
	p := &sharePerf{command: exec.CommandContext(ctx, "java", "-Xms512m", "-Xmx512m", "-XX:+UseSerialGC",
		"-Duser.timezone=UTC", "-Duser.language=en", "-Duser.country=US", "-cp", jars, source)}
	if p.log, err = os.Create(filepath.Join(directory, "share-perf.log")); err != nil {
		return nil, err
	}
	p.command.Stderr = p.log
	in, inErr := p.command.StdinPipe()
	out, outErr := p.command.StdoutPipe()
	if err := cmp.Or(inErr, outErr, p.command.Start()); err != nil {
		return nil, errors.Join(err, p.log.Close())
	}
	p.in, p.out = in, bufio.NewScanner(out)
	return p, nil
}

func (p *sharePerf) close() error {
	_ = p.command.Process.Kill() // fails only if it has exited
	_ = p.command.Wait()         // reports the kill
	return p.log.Close()
}

// process lets the functions that read /proc measure the JVM.
func (p *sharePerf) process() *rig.Cluster {
	return &rig.Cluster{Brokers: []*rig.Server{{Process: &launch.Process{Cmd: p.command}}}}
}

// consume has a new share group consume at least the given number of records from the start of a
// topic. It then checks that the brokers count exactly the consumed records as finished.
func (p *sharePerf) consume(ctx context.Context, c *rig.Cluster, topic workload.Topic, consumers, records int,
	order string) (shareRun, error) {
	p.groups++
	group := fmt.Sprint("perf-", p.groups)
	configs := map[string]string{"share.auto.offset.reset": "earliest"}
	if order != "" {
		configs["share.order"] = order
	}
	if err := workload.SetConfigs(ctx, c.Seeds, kmsg.ConfigResourceTypeGroupConfig, group, configs); err != nil {
		return shareRun{}, err
	}
	// The tool's --timeout limits the whole run. Kafka would ask for client metrics, which is work that
	// Troupe does not do.
	_, err := fmt.Fprintf(io.MultiWriter(p.log, p.in), "--bootstrap-server %s --topic %s --group %s --threads %d "+
		"--num-records %d --timeout %d --show-detailed-stats --reporting-interval 20 --hide-header "+
		"--command-property enable.metrics.push=false\n",
		strings.Join(c.Seeds, ","), topic.Name, group, consumers, records, stepTime.Milliseconds())
	if err != nil {
		return shareRun{}, err
	}
	var output strings.Builder
	for p.out.Scan() && p.out.Text() != "finished" {
		fmt.Fprintln(io.MultiWriter(p.log, &output), p.out.Text())
	}
	run, err := parseShareRun(output.String())
	if err == nil && run.Consumed < int64(records) {
		err = fmt.Errorf("consumed only %d of %d records", run.Consumed, records)
	}
	if err != nil {
		return run, fmt.Errorf("ShareConsumerPerformance: %w; see %s", err, p.log.Name())
	}
	return run, topic.CheckLag(ctx, c.Seeds, group, run.Consumed)
}

// shareRun is the result of one run of ShareConsumerPerformance.
type shareRun struct {
	Consumed int64 `json:"consumed"`
	// ToolRate is the tool's own figure in records per second. It includes the time to join the group.
	ToolRate float64 `json:"tool_per_second"`
	// Records were consumed in Seconds, from the moment when every consumer had received a record until
	// the last progress report. Both are 0 if the run ended before that.
	Records float64 `json:"records"`
	Seconds float64 `json:"seconds"`
}

// rate returns the throughput without the time to join, or 0.
func (r shareRun) rate() float64 {
	if r.Seconds == 0 {
		return 0
	}
	return r.Records / r.Seconds
}

// The tool's threads may print two progress reports on one line.
var (
	shareProgress = regexp.MustCompile(`, ([\d-]+ [\d:]+):(\d{3}), [^,]+, [^,]+, [^,]+, (\d+), \d+ for share consumer (\d{1,2}?)(?:\n|\d{4}-)`)
	shareTotal    = regexp.MustCompile(`(?m), ([\d.]+), (\d+), \d+$`)
)

// progress is a consumer's count of records at a time.
type progress struct{ seconds, records float64 }

func parseShareRun(output string) (run shareRun, err error) {
	total := shareTotal.FindStringSubmatch(output)
	if total == nil {
		return run, errors.New("no result")
	}
	// The patterns admit only numbers.
	run.ToolRate, _ = strconv.ParseFloat(total[1], 64)
	run.Consumed, _ = strconv.ParseInt(total[2], 10, 64)
	consumers := map[string][]progress{}
	for _, m := range shareProgress.FindAllStringSubmatch(output, -1) {
		at, err := time.Parse(time.DateTime, m[1]+"."+m[2])
		if err != nil {
			return run, err
		}
		records, _ := strconv.ParseFloat(m[3], 64)
		consumers[m[4]] = append(consumers[m[4]], progress{float64(at.UnixMilli()) / 1e3, records})
	}
	var from, to float64
	for _, reports := range consumers {
		from, to = max(from, reports[0].seconds), max(to, reports[len(reports)-1].seconds)
	}
	for _, reports := range consumers {
		run.Records += recordsAt(reports, to) - recordsAt(reports, from)
	}
	run.Seconds = to - from
	return run, nil
}

// recordsAt interpolates a consumer's count. The time must not precede the first report.
func recordsAt(reports []progress, seconds float64) float64 {
	i := slices.IndexFunc(reports, func(p progress) bool { return p.seconds > seconds })
	if i < 0 {
		return reports[len(reports)-1].records
	}
	a, b := reports[i-1], reports[i]
	return a.records + (b.records-a.records)*(seconds-a.seconds)/(b.seconds-a.seconds)
}
