package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

// The fence of a topic is an ACL in the source that denies writes to everyone. It looks like an ACL that
// the operator could have created, so the target records which ones are fences: their commits in
// mirror.CutoverGroup have this metadata. It is stored before the ACL is created.
const fencedMetadata = "fenced"

const (
	anyPrincipal = "User:*"
	anyHost      = "*"
)

// cutover is what mirror.CutoverGroup holds for a topic. The ends are final only once the topic has left
// the phase "loading".
type cutover struct {
	ends   map[int32]id.Offset
	fenced bool
}

func (m *Migration) readCutovers(ctx context.Context) (map[string]*cutover, error) {
	commits, err := m.Target.GroupOffsetsNoWait(ctx, mirror.CutoverGroup)
	all := map[string]*cutover{}
	for _, o := range commits {
		if o.Err != nil || o.Offset < 0 {
			continue
		}
		if all[o.Topic] == nil {
			all[o.Topic] = &cutover{ends: map[int32]id.Offset{}}
		}
		c := all[o.Topic]
		c.ends[o.Partition], c.fenced = o.Offset, c.fenced || o.Metadata == fencedMetadata
	}
	return all, err
}

// storeCutover records the end offsets of a topic, and whether a cut-over has fenced it.
func (m *Migration) storeCutover(ctx context.Context, t client.ExportedTopic, ends map[TopicPartition]id.Offset,
	fenced bool) error {
	commits := make([]client.OffsetCommit, t.Partitions)
	for i := range t.Partitions {
		commits[i] = client.OffsetCommit{
			Topic: t.Topic, TopicID: t.TopicID, Partition: i, Offset: ends[TopicPartition{t.Topic, i}],
		}
		if fenced {
			commits[i].Metadata = fencedMetadata
		}
	}
	return m.commit(ctx, mirror.CutoverGroup, commits)
}

// fencedTopics returns the topics whose deny-write ACL in the source must not be copied. That includes
// all topics that are or were cut over, because their commits expire eventually.
func (m *Migration) fencedTopics(ctx context.Context) (map[string]bool, error) {
	cutovers, err := m.readCutovers(ctx)
	if err != nil {
		return nil, err
	}
	targets, retired, err := m.exportTarget(ctx)
	fenced := map[string]bool{}
	for name := range retired {
		fenced[name] = true
	}
	for name, t := range targets {
		if c := cutovers[name]; c != nil && c.fenced || t.Mirror && t.Phase != protocol.RestoreLoading {
			fenced[name] = true
		}
	}
	return fenced, err
}

// checkFence returns an error if fences cannot be set, or could deny more than writes. It changes nothing.
func (s *Source) checkFence(ctx context.Context, cluster *Cluster) error {
	const instead = "stop the producers and pass --producers-stopped instead of --fence"
	var mu sync.Mutex
	var bare []string
	err := task.All(cluster.Topics, maxTopicChanges, func(t Topic) error {
		exists, others, err := s.describeFence(ctx, t.Name)
		mu.Lock()
		defer mu.Unlock()
		if !exists && !others {
			bare = append(bare, t.Name)
		}
		return err
	})
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return errors.New("cannot fence, because the source has no authorizer; " + instead)
	case errors.Is(err, kerr.ClusterAuthorizationFailed), err == nil && s.deniesAlter(ctx):
		return errors.New("cannot fence, because the source's user lacks the permission Alter on the cluster; grant it, or " +
			instead)
	// Kafka does not reveal the value of that setting. Troupe has none like it.
	case err == nil && len(bare) > 0 && !troupeClusterID.MatchString(cluster.ID):
		return fmt.Errorf("cannot fence the topics %s, because they have no ACLs: with allow.everyone.if.no.acl.found=true, "+
			"the first one would lock out their readers; add ACLs that allow their clients and this user, or %s",
			someNames(bare), instead)
	}
	return err
}

// deniesAlter reports whether the user is known to lack the permission to create ACLs.
func (s *Source) deniesAlter(ctx context.Context) bool {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, s.Client)
	return err == nil && resp.ErrorCode == 0 && resp.ClusterAuthorizedOperations > 0 &&
		resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationAlter) == 0
}

// fence denies writes to a topic in the source. marked reports that an earlier attempt has recorded the
// fence.
func (m *Migration) fence(ctx context.Context, t client.ExportedTopic, marked bool) error {
	exists, _, err := m.Source.describeFence(ctx, t.Topic)
	switch {
	case err != nil:
		return err
	case exists && !marked:
		m.warnf("topic %s: the source already denies all writes; that ACL is not a fence, so it applies in the target "+
			"too", t.Topic)
		return nil
	case exists:
		return nil
	}
	ends, err := m.targetEnds(ctx, []client.ExportedTopic{t})
	if err != nil {
		return err
	}
	if err := m.storeCutover(ctx, t, ends, true); err != nil {
		return err
	}
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: t.Topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: anyPrincipal, Host: anyHost, Operation: kmsg.ACLOperationWrite, PermissionType: kmsg.ACLPermissionTypeDeny,
	}}
	resp, err := req.RequestWith(ctx, m.Source.Client)
	if err == nil {
		err = errNoResult
		for _, result := range resp.Results {
			err = kerr.ErrorForCode(result.ErrorCode)
		}
	}
	return sourceError("fence topic "+t.Topic, err)
}

// describeFence reports whether a topic has an ACL that equals the fence, and whether any other applies.
func (s *Source) describeFence(ctx context.Context, topic string) (exists, others bool, err error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourceName = kmsg.ACLResourceTypeTopic, &topic
	req.ResourcePatternType = kmsg.ACLResourcePatternTypeMatch
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, s.Client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return false, false, sourceError("describe the ACLs of topic "+topic, err)
	}
	for _, r := range resp.Resources {
		for _, acl := range r.ACLs {
			isFence := r.ResourceName == topic && r.ResourcePatternType == kmsg.ACLResourcePatternTypeLiteral &&
				acl.Principal == anyPrincipal && acl.Host == anyHost && acl.Operation == kmsg.ACLOperationWrite &&
				acl.PermissionType == kmsg.ACLPermissionTypeDeny
			exists, others = exists || isFence, others || !isFence
		}
	}
	return exists, others, nil
}

// unfence deletes the fence, and waits until the source no longer lists it.
func (s *Source) unfence(ctx context.Context, topic string) error {
	req := kmsg.NewPtrDeleteACLsRequest()
	req.Filters = []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: &topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: new(anyPrincipal), Host: new(anyHost), Operation: kmsg.ACLOperationWrite,
		PermissionType: kmsg.ACLPermissionTypeDeny,
	}}
	resp, err := req.RequestWith(ctx, s.Client)
	if err == nil {
		for _, result := range resp.Results {
			err = cmp.Or(err, kerr.ErrorForCode(result.ErrorCode))
			for _, acl := range result.MatchingACLs {
				err = cmp.Or(err, kerr.ErrorForCode(acl.ErrorCode))
			}
		}
	}
	if err != nil {
		return sourceError("remove the fence of topic "+topic, err)
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	for {
		if exists, _, err := s.describeFence(ctx, topic); err != nil || !exists {
			return err
		}
		if err := task.Sleep(ctx, 10*checkInterval); err != nil {
			return sourceError("remove the fence of topic "+topic, err)
		}
	}
}

// Abort removes the fences of the selected topics that are not cut over, and returns their names. It
// never removes an ACL that a cut-over has not created.
func (m *Migration) Abort(ctx context.Context) (unfenced []string, err error) {
	mirrors, err := m.mirrorsToCutOver(ctx)
	if err != nil {
		return nil, err
	}
	cutovers, err := m.readCutovers(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range mirrors {
		if t.Phase != protocol.RestoreLoading && len(m.Selection.Topics) > 0 {
			return nil, fmt.Errorf("cannot abort: topic %s is already cut over, and the target may have records that the "+
				"source lacks", t.Topic)
		}
	}
	unfenced = []string{}
	for _, t := range mirrors {
		if c := cutovers[t.Topic]; c == nil || !c.fenced || t.Phase != protocol.RestoreLoading {
			continue
		}
		if err := m.Source.unfence(ctx, t.Topic); err != nil {
			return unfenced, err
		}
		if err := m.storeCutover(ctx, t, nil, false); err != nil {
			return unfenced, err
		}
		unfenced = append(unfenced, t.Topic)
	}
	return unfenced, nil
}
