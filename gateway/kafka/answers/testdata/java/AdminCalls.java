package methods;

import static methods.EveryMethod.*;

import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;

/** The calls of Admin that need no other client. A short overload calls the longer ones. */
@SuppressWarnings({"deprecation", "removal"})
final class AdminCalls {
    private static final Uuid UNKNOWN = new Uuid(7, 7);

    private AdminCalls() {}

    static void topics() throws Exception {
        Uuid orders = create("orders"), doomed = create("doomed");
        create("payments");
        step("valid");
        admin.createTopics(List.of(new NewTopic("made", 2, (short) 1), new NewTopic("placed", Map.of(0, List.of(0)))));
        admin.createPartitions(Map.of("made", NewPartitions.increaseTo(3)));
        admin.createPartitions(Map.of("placed", NewPartitions.increaseTo(2, List.of(List.of(0)))));
        step("invalid");
        admin.createTopics(List.of(new NewTopic("orders", 1, (short) 1)));
        var noValue = Collections.<String, String>singletonMap("retention.ms", null);
        admin.createTopics(List.of(new NewTopic("null", 1, (short) 1).configs(noValue)));
        admin.createPartitions(Map.of("made", NewPartitions.increaseTo(4, List.of())));
        var operations = new DescribeTopicsOptions().includeAuthorizedOperations(true);
        step("by name");
        admin.describeTopics(List.of("made", "placed", "nowhere"));
        admin.describeTopics(List.of("orders"), operations);
        admin.deleteTopics(List.of("made", "nowhere"));
        admin.deleteTopics(List.of("placed"), new DeleteTopicsOptions());
        step("by id");
        admin.describeTopics(TopicCollection.ofTopicIds(List.of(orders, UNKNOWN)));
        admin.describeTopics(TopicCollection.ofTopicIds(List.of(orders, doomed)), operations);
        admin.deleteTopics(TopicCollection.ofTopicIds(List.of(doomed, UNKNOWN)));
        step("after deletions");
        admin.describeTopics(TopicCollection.ofTopicIds(List.of(doomed)));
        admin.listTopics();
    }

    static void settings() throws Exception {
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, "orders");
        var group = new ConfigResource(ConfigResource.Type.GROUP, "share");
        var client = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, "other"));
        var anyUser = new ClientQuotaEntity(Collections.singletonMap(ClientQuotaEntity.USER, null));
        var rate = List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1e9));
        step("changes");
        admin.incrementalAlterConfigs(Map.of(
            topic, set("max.message.bytes", "4096"), group, set("share.auto.offset.reset", "earliest")));
        admin.alterClientQuotas(
            List.of(new ClientQuotaAlteration(client, rate), new ClientQuotaAlteration(anyUser, rate)));
        step("settings");
        admin.describeConfigs(List.of(topic, group));
        admin.describeClientQuotas(ClientQuotaFilter.all());
        admin.listConfigResources();
        admin.listClientMetricsResources();
    }

    private static List<AlterConfigOp> set(String name, String value) {
        return List.of(new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET));
    }

    static void partitions() throws Exception {
        step("partitions");
        admin.deleteRecords(Map.of(ORDERS, RecordsToDelete.beforeOffset(1)));
        for (var spec : List.of(OffsetSpec.earliest(), OffsetSpec.latest(), OffsetSpec.maxTimestamp(),
                OffsetSpec.forTimestamp(TIME + 2), OffsetSpec.earliestLocal(), OffsetSpec.latestTiered(),
                OffsetSpec.earliestPendingUpload())) {
            admin.listOffsets(Map.of(ORDERS, spec));
        }
        admin.electLeaders(ElectionType.PREFERRED, Set.of(ORDERS));
        admin.electLeaders(ElectionType.UNCLEAN, null);
        admin.alterPartitionReassignments(
            Map.of(ORDERS, Optional.of(new NewPartitionReassignment(List.of(0))), PAYMENTS, Optional.empty()));
        admin.listPartitionReassignments();
        admin.listPartitionReassignments(Set.of(ORDERS));
        var replica = new TopicPartitionReplica("orders", 0, 0);
        admin.describeLogDirs(List.of(0));
        admin.describeReplicaLogDirs(List.of(replica));
        admin.alterReplicaLogDirs(Map.of(replica, "/nowhere"));
    }

    static void cluster() throws Exception {
        step("cluster");
        admin.describeCluster();
        admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true).includeFencedBrokers(true));
        admin.describeFeatures();
        admin.updateFeatures(Map.of("group.version", new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE)));
        admin.describeMetadataQuorum();
        admin.registerMetricForSubscription(METRIC);
        admin.unregisterMetricFromSubscription(METRIC);
        admin.clientInstanceId(SHORT);
        admin.metrics();
        step("unknown node");
        admin.unregisterBroker(99);
        admin.unregisterController(99);
        admin.addRaftVoter(99, UNKNOWN, Set.of(new RaftVoterEndpoint("CONTROLLER", "127.0.0.1", port())));
        admin.removeRaftVoter(99, UNKNOWN);
    }

    private static int port() throws Exception {
        return helper.describeCluster().controller().get().port();
    }

    static void streamsGroups() throws Exception {
        step("streams");
        admin.describeStreamsGroups(List.of("streams"));
        admin.alterStreamsGroupOffsets("streams", Map.of(ORDERS, new OffsetAndMetadata(1)));
        admin.listStreamsGroupOffsets(Map.of("streams", new ListStreamsGroupOffsetsSpec()));
        admin.deleteStreamsGroupOffsets("streams", Set.of(ORDERS));
        admin.deleteStreamsGroups(List.of("streams"));
    }

    static void security() throws Exception {
        step("tokens");
        admin.createDelegationToken();
        admin.renewDelegationToken(new byte[1]);
        admin.expireDelegationToken(new byte[1]);
        admin.describeDelegationToken();
        step("new user");
        var acl = new AclBinding(new ResourcePattern(ResourceType.TOPIC, "ord", PatternType.PREFIXED),
            new AccessControlEntry("User:ann", "*", AclOperation.READ, AclPermissionType.ALLOW));
        admin.createAcls(List.of(acl));
        var scram = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096);
        admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("ann", scram, "password")));
        step("user");
        admin.describeAcls(AclBindingFilter.ANY);
        admin.describeUserScramCredentials();
        admin.describeUserScramCredentials(List.of("ann", "nobody"));
        admin.deleteAcls(List.of(acl.toFilter()));
        admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion("ann", scram.mechanism())));
    }
}
