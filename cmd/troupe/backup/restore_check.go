package backup

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
)

// check returns the error that a later step of the restore would fail with. It changes nothing, and
// it is the whole of a dry run. The files come last, because reading them can take hours.
func (r *restoration) check(ctx context.Context, users []User, acls []protocol.Rule) error {
	if err := r.checkLevel(); err != nil {
		return err
	}
	if err := r.checkDeadLetterLevel(); err != nil {
		return err
	}
	err := r.checkTiering()
	if err == nil {
		err = r.keepQueueDefaults(ctx)
	}
	if err == nil {
		err = r.checkReaders(ctx)
	}
	if err == nil {
		err = r.checkQueues(acls)
	}
	if err == nil {
		err = r.checkCatalog(ctx, r.checkRequest(users, acls))
	}
	if err == nil {
		err = r.checkSchemas(ctx)
	}
	if err == nil {
		err = r.checkFiles(ctx)
	}
	if err == nil {
		err = r.finishSchemaCheck(ctx)
	}
	if err != nil {
		return fmt.Errorf("nothing was restored: %w", err)
	}
	return nil
}

// checkCatalog has a broker validate the catalog changes without applying them, and sets r.limits.
// If they exceed one request, it falls back to checkCapacity.
func (r *restoration) checkCatalog(ctx context.Context, req *protocol.CheckRestoreRequest) error {
	limits, err := r.client.BrokerLimits(ctx)
	if err != nil {
		return err
	}
	payload := protocol.EncodeRequest(math.MaxUint64, req).Payload() // with the longest correlation ID
	if _, _, err := protocol.ParseRequest(payload); err != nil || int64(len(payload)) > limits.FrameBytes {
		r.Observer.Warn("permissions, settings, users, ACLs and the limits on queues are not checked in advance, " +
			"because the backup's metadata is too large for one request")
		return r.checkCapacity(ctx)
	}
	resp, err := r.client.CheckRestore(ctx, req)
	if err != nil {
		return explainReplicas(err)
	}
	r.limits = batch.Limits{
		Bytes: int(resp.BatchBytes), Records: int(resp.BatchRecords), Headers: int(resp.BatchHeaders),
		RecordHeaders: int(resp.RecordHeaders), Decompressed: int(resp.DecompressedBytes), AllowCompacted: true,
	}
	return nil
}

// checkRequest lists the steps of the restore.
func (r *restoration) checkRequest(users []User, acls []protocol.Rule) *protocol.CheckRestoreRequest {
	req := &protocol.CheckRestoreRequest{Revocations: r.revoked, Rules: acls, Settings: r.settings, Quotas: r.quotas}
	for _, u := range users {
		req.Users = append(req.Users, u.exported())
	}
	for _, t := range pointers(r.topics) {
		if r.ids[t.Name] == 0 {
			req.Topics = append(req.Topics, r.exported(t))
		}
		if slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.Start > 0 }) {
			req.Trimmed = append(req.Trimmed, t.Name)
		}
	}
	for _, g := range r.groups() {
		if len(g.Settings) > 0 {
			req.Groups = append(req.Groups, r.exportedGroup(g))
		}
		reader := protocol.RestoredReader{Name: g.Name}
		for _, o := range g.Offsets {
			if o.Partition == 0 { // groups returns an offset for every partition of a topic
				reader.Topics = append(reader.Topics, o.Topic)
			}
		}
		if len(reader.Topics) > 0 {
			req.Commits = append(req.Commits, reader)
		}
	}
	for _, q := range r.queues() {
		reader := protocol.RestoredReader{Name: q.Name}
		for _, t := range q.Topics {
			reader.Topics = append(reader.Topics, t.Topic)
		}
		req.Queues = append(req.Queues, reader)
	}
	return req
}

// checkCapacity fails if the new topics need more brokers than the cluster has, or exceed a limit.
// It sets r.limits.
func (r *restoration) checkCapacity(ctx context.Context) error {
	cluster, err := r.client.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	limits, err := r.client.BrokerLimits(ctx)
	if err != nil {
		return err
	}
	r.limits = batch.Limits{
		Bytes: int(limits.BatchBytes), Records: int(limits.BatchRecords), Headers: int(limits.BatchHeaders),
		RecordHeaders: int(limits.RecordHeaders), Decompressed: int(limits.DecompressedBytes), AllowCompacted: true,
	}
	brokers := 0
	for _, n := range cluster.Nodes {
		if n.State == catalog.Active.String() { // up or down
			brokers++
		}
	}
	topics, partitions := cluster.Topics, cluster.Partitions
	for _, t := range pointers(r.topics) {
		if r.ids[t.Name] != 0 {
			continue
		}
		n := int64(len(t.Partitions))
		topics, partitions = topics+1, partitions+n
		replicas, _ := strconv.Atoi(r.exported(t).Settings["replicas"]) // 0 if the cluster chooses
		switch {
		case replicas > brokers:
			return explainReplicas(protocol.NewError(protocol.CodeTooFewBrokers, "topic %q: replication factor %d is "+
				"larger than the number of active brokers (%d)", t.Name, replicas, brokers))
		case n > limits.TopicPartitions:
			return fmt.Errorf("topic %q has %d partitions, but the broker's limit is %d", t.Name, n,
				limits.TopicPartitions)
		case topics > limits.Topics || partitions > limits.ClusterPartitions:
			return fmt.Errorf("topic %q would exceed the cluster's limit of %d topics or %d partitions", t.Name,
				limits.Topics, limits.ClusterPartitions)
		}
	}
	return nil
}

// checkReaders fails if the cluster would reject the offsets of a group or the positions of a queue.
func (r *restoration) checkReaders(ctx context.Context) error {
	groups := slices.DeleteFunc(r.groups(), func(g Group) bool { return len(g.Offsets) == 0 })
	queues := r.queues()
	if len(groups)+len(queues) == 0 {
		return nil
	}
	members, isQueue, err := r.listReaders(ctx)
	if err != nil {
		return err
	}
	for _, g := range groups {
		var err error
		if n, isGroup := members[g.Name]; n > 0 {
			err = r.checkCommitted(ctx, g)
		} else if !isGroup && isQueue[g.Name] {
			err = fmt.Errorf("cannot restore the offsets of group %q, because a queue has that name; delete the "+
				"queue, or skip the group's topics with --exclude-topic", g.Name)
		}
		if err != nil {
			return err
		}
	}
	for _, q := range queues {
		if _, isGroup := members[q.Name]; isGroup && !isQueue[q.Name] {
			return fmt.Errorf("cannot restore queue %q, because a consumer group has that name; delete the group, "+
				"or skip the queue's topics with --exclude-topic", q.Name)
		}
		if !isQueue[q.Name] {
			continue
		}
		if described, err := r.client.DescribeQueue(ctx, q.Name); err != nil {
			return err
		} else if described.Members > 0 {
			return queueInUse(q.Name)
		}
	}
	return nil
}

// listReaders returns the number of members of each of the cluster's groups, and the names of its queues.
func (r *restoration) listReaders(ctx context.Context) (members map[string]int32, queues map[string]bool, err error) {
	members, queues = map[string]int32{}, map[string]bool{}
	groups, err := r.client.ListGroups(ctx)
	for _, g := range groups {
		members[g.Group] = g.Members
	}
	if err != nil {
		return members, queues, err
	}
	listed, err := r.client.ListQueues(ctx)
	for _, q := range listed {
		queues[q.Queue] = true
	}
	return members, queues, err
}

// checkCommitted fails unless an earlier run has committed all offsets of a group that has members.
// A renamed topic is restored without such a group, whose members read the topic's successor.
func (r *restoration) checkCommitted(ctx context.Context, g Group) error {
	commits, err := r.missingOffsets(ctx, g, silent{})
	switch {
	case err != nil || len(commits) == 0:
		return err
	case r.originalName != "":
		r.skipGroup(g)
		return nil
	}
	return groupInUse(g.Name)
}

// checkFiles verifies the topics' files, and checks their batches against the broker's limits.
func (r *restoration) checkFiles(ctx context.Context) error {
	decompressors := sync.Pool{New: func() any { return new(batch.Decompressor) }}
	return r.dir.verify(ctx, r.topics, r.Observer, func(ref partitionRef, h batch.Header, b []byte) error {
		r.tails.observe(ref, h)
		if h.NextOffset() <= ref.partition().Start {
			return nil
		}
		if len(b) > r.limits.Bytes {
			return fmt.Errorf("%v: the batch at offset %d has %d bytes, but the broker's limit is %d; raise the "+
				"broker setting gateway.batch_bytes", ref, h.BaseOffset, len(b), r.limits.Bytes)
		}
		d := decompressors.Get().(*batch.Decompressor)
		defer decompressors.Put(d)
		if _, err := d.AdmitStored(b, r.limits); err != nil {
			return fmt.Errorf("%v: the broker would reject the batch at offset %d: %w", ref, h.BaseOffset, err)
		}
		if r.schemas != nil && r.schemas.scanning() {
			return r.schemas.scan(d, b)
		}
		return nil
	})
}
