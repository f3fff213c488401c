package methods;

import static methods.EveryMethod.*;

import java.util.*;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;

/** The calls of the producer and the consumers, and those of Admin about their transactions and groups. */
@SuppressWarnings({"deprecation", "removal"})
final class ClientCalls {
    private ClientCalls() {}

    private static ProducerRecord<String, String> record(TopicPartition p, int n) {
        var record = new ProducerRecord<>(p.topic(), p.partition(), TIME + n, "key" + n, "value" + n);
        record.headers().add("header", new byte[] {1});
        return record;
    }

    /** Leaves three records in ORDERS. */
    static void producer() throws Exception {
        var recorder = new Recorder("Producer", Producer.class);
        step("idempotent");
        Producer<String, String> p = recorder.wrap(new KafkaProducer<>(config()));
        p.partitionsFor("orders");
        p.send(record(ORDERS, 0));
        p.send(record(ORDERS, 1));
        p.send(record(ORDERS, 2), (metadata, error) -> {});
        p.send(new ProducerRecord<>("orders", "too large".repeat(1000)));
        p.flush();
        p.registerMetricForSubscription(METRIC);
        p.unregisterMetricFromSubscription(METRIC);
        p.clientInstanceId(SHORT);
        p.metrics();
        p.close();
        transactions(recorder.wrap(new KafkaProducer<>(config("transactional.id", "tx"))));
        recorder.requireAllCalled();
    }

    private static void transactions(Producer<String, String> p) throws Exception {
        step("commit");
        p.initTransactions();
        p.beginTransaction();
        p.send(record(PAYMENTS, 0));
        admin.listTransactions();
        admin.describeProducers(List.of(PAYMENTS));
        var open = admin.describeTransactions(List.of("tx", "nowhere")).description("tx").get();
        p.sendOffsetsToTransaction(Map.of(ORDERS, new OffsetAndMetadata(2)), new ConsumerGroupMetadata("copier"));
        p.commitTransaction();
        awaitTransaction(TransactionState.COMPLETE_COMMIT);
        admin.listConsumerGroupOffsets("copier", new ListConsumerGroupOffsetsOptions().requireStable(true));
        step("abort");
        p.beginTransaction();
        p.send(record(PAYMENTS, 1));
        p.abortTransaction();
        awaitTransaction(TransactionState.COMPLETE_ABORT);
        step("fence");
        p.beginTransaction();
        p.send(record(PAYMENTS, 2));
        admin.abortTransaction(new AbortTransactionSpec(PAYMENTS, open.producerId(), (short) open.producerEpoch(), 0));
        admin.forceTerminateTransaction("tx");
        admin.fenceProducers(List.of("tx"));
        p.commitTransaction();
        p.close(LONG);
    }

    private static void awaitTransaction(TransactionState state) throws Exception {
        await("markers", () -> helper.describeTransactions(List.of("tx")).description("tx").get().state() == state);
    }

    private static Consumer<String, String> member(Recorder recorder, String protocol, String group) {
        return recorder.wrap(new KafkaConsumer<>(config("group.protocol", protocol, "group.id", group,
            "group.instance.id", "one", "client.rack", "zone", "auto.offset.reset", "earliest",
            "enable.auto.commit", "false")));
    }

    static void consumer(String protocol) throws Exception {
        var recorder = new Recorder("Consumer", Consumer.class);
        step(protocol + " member");
        var c = member(recorder, protocol, protocol);
        c.subscribe(List.of("orders"));
        recorder.poll(3, () -> c.poll(SHORT));
        c.subscription();
        c.groupMetadata();
        c.currentLag(ORDERS);
        commits(recorder, c);
        describeGroups(protocol);
        admin.deleteConsumerGroups(List.of(protocol));
        admin.deleteConsumerGroupOffsets(protocol, Set.of(ORDERS));
        c.enforceRebalance();
        c.enforceRebalance("a reason");
        c.close();
        step(protocol + " group");
        admin.removeMembersFromConsumerGroup(protocol,
            new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("one"))));
        admin.alterConsumerGroupOffsets(protocol, Map.of(PAYMENTS, new OffsetAndMetadata(1, "note")));
        admin.deleteConsumerGroupOffsets(protocol, Set.of(ORDERS));
        admin.listConsumerGroupOffsets(protocol);
        admin.listConsumerGroupOffsets(
            Map.of(protocol, new ListConsumerGroupOffsetsSpec().topicPartitions(List.of(ORDERS))));
        admin.deleteConsumerGroups(List.of(protocol, "nowhere"));
        step(protocol + " assigned");
        positions(member(recorder, protocol, "__assigned-" + protocol));
        subscriptions(recorder, protocol);
        recorder.requireAllCalled();
    }

    private static void describeGroups(String group) {
        admin.describeConsumerGroups(List.of(group));
        admin.describeClassicGroups(List.of(group));
        admin.describeShareGroups(List.of(group));
        admin.listConsumerGroups();
        admin.listGroups();
    }

    private static void commits(Recorder recorder, Consumer<String, String> c) throws Exception {
        var offsets = Map.of(ORDERS, new OffsetAndMetadata(1, "note"));
        var outcomes = new ArrayList<Object>();
        OffsetCommitCallback callback = (committed, error) -> outcomes.add(error == null ? "ok" : error);
        c.commitAsync();
        c.commitAsync(callback);
        c.commitAsync(offsets, callback);
        c.commitSync();
        c.commitSync(LONG);
        recorder.print("commitAsync", outcomes);
        c.committed(Set.of(ORDERS, PAYMENTS));
        c.commitSync(offsets);
        c.commitSync(offsets, LONG);
        c.committed(Set.of(ORDERS), LONG);
    }

    private static void positions(Consumer<String, String> c) {
        var orders = List.of(ORDERS);
        c.partitionsFor("orders");
        c.partitionsFor("payments", LONG);
        c.listTopics();
        c.listTopics(LONG);
        c.beginningOffsets(orders);
        c.beginningOffsets(List.of(PAYMENTS), LONG);
        c.endOffsets(orders);
        c.endOffsets(List.of(PAYMENTS), LONG);
        c.offsetsForTimes(Map.of(ORDERS, TIME + 1));
        c.offsetsForTimes(Map.of(ORDERS, TIME + 9), LONG);
        c.assign(orders);
        c.seekToEnd(orders);
        c.position(ORDERS);
        c.seekToBeginning(orders);
        c.position(ORDERS, LONG);
        c.seek(ORDERS, 1);
        c.seek(ORDERS, new OffsetAndMetadata(2));
        c.position(ORDERS);
        c.pause(orders);
        c.paused();
        c.resume(orders);
        c.registerMetricForSubscription(METRIC);
        c.unregisterMetricFromSubscription(METRIC);
        c.clientInstanceId(SHORT);
        c.metrics();
        c.wakeup();
        c.poll(LONG);
        c.close(LONG);
    }

    /** Each subscription has a new client, which has not yet learned the name for the topic's ID. */
    private static void subscriptions(Recorder recorder, String protocol) throws Exception {
        var listener = new ConsumerRebalanceListener() {
            @Override public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}
            @Override public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
        };
        for (int i = 0; i < 5; i++) {
            Recorder.step = protocol + " subscription " + i;
            var c = member(recorder, protocol, "__" + protocol + i);
            switch (i) {
                case 0 -> c.subscribe(List.of("orders"), listener);
                case 1 -> c.subscribe(Pattern.compile("ord.*"));
                case 2 -> c.subscribe(Pattern.compile("ord.*"), listener);
                case 3 -> c.subscribe(new SubscriptionPattern("ord.*"));
                default -> c.subscribe(new SubscriptionPattern("ord.*"), listener);
            }
            if (i < 3 || protocol.equals("consumer")) recorder.poll(3, () -> c.poll(SHORT));
            c.assignment();
            c.unsubscribe();
            c.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        }
    }

    static void shareConsumer() throws Exception {
        var recorder = new Recorder("ShareConsumer", ShareConsumer.class);
        step("share member");
        ShareConsumer<String, String> c = recorder.wrap(new KafkaShareConsumer<>(
            config("group.id", "share", "share.acknowledgement.mode", "explicit", "client.rack", "zone")));
        c.setAcknowledgementCommitCallback((offsets, error) -> {});
        c.subscribe(List.of("orders"));
        c.subscription();
        var records = recorder.poll(3, () -> c.poll(SHORT));
        c.acquisitionLockTimeoutMs();
        c.acknowledge(records.get(0));
        c.acknowledge(records.get(1), AcknowledgeType.REJECT);
        c.acknowledge(records.get(2), AcknowledgeType.RELEASE);
        c.acknowledge("orders", 0, 9, AcknowledgeType.ACCEPT);
        c.commitSync();
        c.acknowledge(recorder.poll(1, () -> c.poll(SHORT)).get(0));
        c.commitSync(LONG);
        c.commitAsync();
        describeGroups("share");
        c.registerMetricForSubscription(METRIC);
        c.unregisterMetricFromSubscription(METRIC);
        c.clientInstanceId(SHORT);
        c.metrics();
        c.unsubscribe();
        c.wakeup();
        c.close(LONG);
        c.close();
        recorder.requireAllCalled();
        step("share group");
        admin.alterShareGroupOffsets("share", Map.of(ORDERS, 1L));
        admin.listShareGroupOffsets(Map.of("share", new ListShareGroupOffsetsSpec()));
        admin.deleteShareGroupOffsets("share", Set.of("orders"));
        admin.deleteShareGroups(List.of("share", "nowhere"));
    }
}
