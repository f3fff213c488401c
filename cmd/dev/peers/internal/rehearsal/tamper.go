package rehearsal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/gateway/client"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// tamper continues a correct copy with one altered and one missing record. `verify` must name exactly
// those two, and `cutover` must refuse the topic.
func (r *rehearsal) tamper(ctx context.Context) error {
	const topic, copied, altered, missing, end = "access-tampered", 9990, 9993, 9996, 10_000
	topics := []string{topic}
	if err := errors.Join(r.createSourceTopic(ctx, topic, 1), r.produceLines(ctx, r.source, topic, 0, copied)); err != nil {
		return err
	}
	for _, command := range [][]string{{"run", "--until-caught-up"}, {"verify"}} {
		if _, err := r.migrate(ctx, topics, command...); err != nil {
			return err
		}
	}
	records := r.accessRecords(topic, copied, end-copied)
	if err := r.asSuperUser(func(c *kgo.Client) error { return c.ProduceSync(ctx, records...).FirstErr() }); err != nil {
		return err
	}
	req := &client.RestoreRecordsRequest{Topic: topic, From: copied, Next: end}
	for _, record := range records {
		if record.Offset == altered {
			record.Value = bytes.Replace(record.Value, []byte("HTTP"), []byte("HTTp"), 1)
		}
		b, err := singleBatch(record)
		if err != nil {
			return err
		} else if record.Offset == missing {
			b = batch.Hole(missing, missing+1)
		}
		req.Batches = append(req.Batches, b)
	}
	if err := r.restoreRecords(ctx, req); err != nil {
		return err
	}
	output, err := r.migrate(ctx, topics, "verify")
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 11 {
		return fmt.Errorf("verify returned %v, want exit status 11", err)
	}
	for _, want := range []string{topic + "/0: offset 9993: different value", topic + "/0: offset 9996: missing in the target"} {
		if !strings.Contains(output, want) || strings.Count(output, "/0: offset") != 2 {
			return fmt.Errorf("verify printed %q, want two differences, including %q", output, want)
		}
		r.logf("verify: %s", want)
	}
	if output, err := r.migrate(ctx, topics, "cutover", "--producers-stopped"); err == nil || !strings.Contains(output, "9996") {
		return fmt.Errorf("cutover did not refuse the damaged copy: %s", rig.LastLine(output))
	}
	r.logf("cutover refuses the topic")
	return nil
}

func singleBatch(record *kgo.Record) ([]byte, error) {
	var headers []batch.RecordHeader
	for _, h := range record.Headers {
		headers = append(headers, batch.RecordHeader{Key: h.Key, Value: h.Value})
	}
	builder := batch.NewBuilder(batch.None)
	builder.Append(id.Timestamp(record.Timestamp.UnixMilli()), record.Key, record.Value, headers)
	b, err := builder.Build(-1, -1, -1)
	if err == nil {
		batch.Stamp(b, id.Offset(record.Offset), 0)
	}
	return b, err
}

// restoreRecords writes to a mirror as `migrate run` does.
func (r *rehearsal) restoreRecords(ctx context.Context, req *client.RestoreRecordsRequest) error {
	if err := r.Admin(ctx, "user", "create", "boss", "--admin", "--new-password-file", r.File("password")); err != nil {
		return err
	}
	authority, err := os.ReadFile(r.target.authority)
	if err != nil {
		return err
	}
	c, err := client.New(client.WithBroker(strings.Split(r.Gateway, ",")...), client.WithAuthority(authority),
		client.WithLogin("boss", r.Password))
	if err != nil {
		return err
	}
	defer c.Close()
	described, err := c.DescribeTopic(ctx, req.Topic)
	if err == nil {
		req.TopicID = described.TopicID
		_, err = c.RestoreRecords(ctx, req)
	}
	return errors.Join(err, r.Admin(ctx, "acl", "remove", "boss"))
}
