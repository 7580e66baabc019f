// Tries each operation under each set of ACLs, with a separate resource per case. Prints one line
// per case, so that the results of two clusters can be compared.
//
// Usage: Permissions ADMIN.properties CLIENT.properties PRINCIPAL OTHER-PRINCIPAL

import java.io.FileInputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Permissions {
    static final String CLUSTER = "kafka-cluster";
    static final byte[] VALUE = {1};

    static Properties settings;
    static Admin admin;
    static Admin client;
    static String principal;
    static String other;

    /** An ACL without its resource. */
    record Rule(String principal, String host, AclOperation operation, AclPermissionType permission) {
        static Rule allow(AclOperation operation) {
            return new Rule(Permissions.principal, "*", operation, AclPermissionType.ALLOW);
        }

        static Rule from(String host) {
            return new Rule(Permissions.principal, host, AclOperation.ALL, AclPermissionType.ALLOW);
        }

        static Rule deny(AclOperation operation) {
            return new Rule(Permissions.principal, "*", operation, AclPermissionType.DENY);
        }

        AclBinding on(ResourceType type, String name, PatternType pattern) {
            ResourcePattern resource = new ResourcePattern(type, name, pattern);
            return new AclBinding(resource, new AccessControlEntry(principal, host, operation, permission));
        }
    }

    /** Returns the ACLs by case name. The name of each case's resource contains the case name. */
    static Map<String, List<Rule>> rules() {
        Map<String, List<Rule>> rules = new LinkedHashMap<>();
        rules.put("none", List.of());
        for (AclOperation operation : List.of(AclOperation.READ, AclOperation.WRITE, AclOperation.CREATE, AclOperation.DELETE,
                AclOperation.ALTER, AclOperation.DESCRIBE, AclOperation.DESCRIBE_CONFIGS, AclOperation.ALTER_CONFIGS, AclOperation.ALL)) {
            rules.put(operation.name().toLowerCase().replace('_', '-'), List.of(Rule.allow(operation)));
        }
        rules.put("all-but-write", List.of(Rule.allow(AclOperation.ALL), Rule.deny(AclOperation.WRITE)));
        rules.put("all-but-read", List.of(Rule.allow(AclOperation.ALL), Rule.deny(AclOperation.READ)));
        rules.put("all-but-describe", List.of(Rule.allow(AclOperation.ALL), Rule.deny(AclOperation.DESCRIBE)));
        rules.put("everybody", List.of(new Rule("User:*", "*", AclOperation.ALL, AclPermissionType.ALLOW)));
        rules.put("another", List.of(new Rule(other, "*", AclOperation.ALL, AclPermissionType.ALLOW)));
        rules.put("this-host", List.of(Rule.from("127.0.0.1")));
        rules.put("another-host", List.of(Rule.from("10.0.0.1")));
        rules.put("this-range", List.of(Rule.from("127.0.0.0/8")));
        rules.put("another-range", List.of(Rule.from("10.0.0.0/8")));
        return rules;
    }

    static <T> T get(org.apache.kafka.common.KafkaFuture<T> future) throws Exception {
        return future.get(20, TimeUnit.SECONDS);
    }

    static Properties with(String... pairs) {
        Properties all = new Properties();
        all.putAll(settings);
        for (int at = 0; at < pairs.length; at += 2) {
            all.setProperty(pairs[at], pairs[at + 1]);
        }
        return all;
    }

    static void print(String name, Callable<Object> action) {
        String outcome;
        try {
            Object answer = action.call();
            outcome = answer == null ? "done" : answer.toString();
        } catch (Throwable error) {
            Throwable cause = error instanceof ExecutionException && error.getCause() != null ? error.getCause() : error;
            outcome = cause.getClass().getSimpleName();
        }
        System.out.println(name + ": " + outcome);
    }

    static Object produce(String topic) throws Exception {
        Properties own = with("enable.idempotence", "false", "max.block.ms", "5000", "delivery.timeout.ms", "8000", "request.timeout.ms", "7000");
        try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(own, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.send(new ProducerRecord<>(topic, 0, null, VALUE)).get(10, TimeUnit.SECONDS);
            return null;
        }
    }

    static KafkaConsumer<byte[], byte[]> consumer(String group) {
        Properties own = with("auto.offset.reset", "earliest", "default.api.timeout.ms", "8000", "allow.auto.create.topics", "false");
        if (group != null) {
            own.setProperty(ConsumerConfig.GROUP_ID_CONFIG, group);
        }
        return new KafkaConsumer<>(own, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    static Object fetch(String topic) {
        try (KafkaConsumer<byte[], byte[]> consumer = consumer(null)) {
            TopicPartition partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            for (int turn = 0; turn < 20; turn++) {
                if (!consumer.poll(Duration.ofMillis(500)).isEmpty()) {
                    return "records";
                }
            }
            return "nothing";
        }
    }

    static Object join(String group) {
        try (KafkaConsumer<byte[], byte[]> consumer = consumer(group)) {
            consumer.subscribe(List.of("shared"));
            for (int turn = 0; turn < 20 && consumer.assignment().isEmpty(); turn++) {
                consumer.poll(Duration.ofMillis(500));
            }
            return consumer.assignment().isEmpty() ? "nothing" : "joined";
        }
    }

    /** Returns the operations to try on a topic. Operations that modify the topic come last. */
    static Map<String, java.util.function.Function<String, Callable<Object>>> ofTopics() {
        Map<String, java.util.function.Function<String, Callable<Object>>> all = new LinkedHashMap<>();
        all.put("describe", topic -> () -> get(client.describeTopics(List.of(topic)).allTopicNames()).size());
        all.put("operations", topic -> () -> {
            DescribeTopicsOptions options = new DescribeTopicsOptions().includeAuthorizedOperations(true);
            return names(get(client.describeTopics(List.of(topic), options).allTopicNames()).get(topic).authorizedOperations());
        });
        all.put("produce", topic -> () -> produce(topic));
        all.put("fetch", topic -> () -> fetch(topic));
        all.put("offsets", topic -> () ->
            get(client.listOffsets(Map.of(new TopicPartition(topic, 0), OffsetSpec.earliest())).all()).size());
        all.put("producers", topic -> () ->
            get(client.describeProducers(List.of(new TopicPartition(topic, 0))).all()).size());
        all.put("settings", topic -> () ->
            get(client.describeConfigs(List.of(new ConfigResource(ConfigResource.Type.TOPIC, topic))).all()).size());
        all.put("alter settings", topic -> () -> {
            AlterConfigOp change = new AlterConfigOp(new ConfigEntry("retention.ms", "3600000"), AlterConfigOp.OpType.SET);
            return get(client.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, topic), List.of(change))).all());
        });
        all.put("delete records", topic -> () ->
            get(client.deleteRecords(Map.of(new TopicPartition(topic, 0), RecordsToDelete.beforeOffset(0))).all()));
        all.put("add partitions", topic -> () -> get(client.createPartitions(Map.of(topic, NewPartitions.increaseTo(2))).all()));
        all.put("create", topic -> () -> get(client.createTopics(List.of(new NewTopic("new-" + topic, 1, (short) 1))).all()));
        all.put("delete", topic -> () -> get(client.deleteTopics(List.of(topic)).all()));
        return all;
    }

    static Map<String, java.util.function.Function<String, Callable<Object>>> ofGroups() {
        Map<String, java.util.function.Function<String, Callable<Object>>> all = new LinkedHashMap<>();
        TopicPartition shared = new TopicPartition("shared", 0);
        all.put("join", group -> () -> join(group));
        all.put("describe group", group -> () -> get(client.describeClassicGroups(List.of(group)).all()).size());
        all.put("commit", group -> () ->
            get(client.alterConsumerGroupOffsets(group, Map.of(shared, new OffsetAndMetadata(0))).all()));
        all.put("committed", group -> () ->
            get(client.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata()).size());
        all.put("delete offsets", group -> () -> get(client.deleteConsumerGroupOffsets(group, Set.of(shared)).all()));
        all.put("delete group", group -> () -> get(client.deleteConsumerGroups(List.of(group)).all()));
        return all;
    }

    static Map<String, Callable<Object>> ofCluster(int broker) {
        Map<String, Callable<Object>> all = new LinkedHashMap<>();
        ConfigResource own = new ConfigResource(ConfigResource.Type.BROKER, Integer.toString(broker));
        all.put("operations", () -> {
            DescribeClusterOptions options = new DescribeClusterOptions().includeAuthorizedOperations(true);
            return names(get(client.describeCluster(options).authorizedOperations()));
        });
        all.put("acls", () -> get(client.describeAcls(AclBindingFilter.ANY).values()).isEmpty() ? "none" : "some");
        all.put("add acl", () -> get(client.createAcls(List.of(
            Rule.allow(AclOperation.READ).on(ResourceType.TOPIC, "added", PatternType.LITERAL))).all()));
        all.put("delete acl", () -> get(client.deleteAcls(List.of(new AclBindingFilter(
            new ResourcePatternFilter(ResourceType.TOPIC, "added", PatternType.LITERAL), AccessControlEntryFilter.ANY))).all()).size() >= 0);
        all.put("log directories", () -> get(client.describeLogDirs(List.of(broker)).allDescriptions()).get(broker).size());
        all.put("broker settings", () -> get(client.describeConfigs(List.of(own)).all()).size());
        all.put("alter broker settings", () -> {
            AlterConfigOp change = new AlterConfigOp(new ConfigEntry("log.retention.ms", "7200000"), AlterConfigOp.OpType.SET);
            return get(client.incrementalAlterConfigs(Map.of(own, List.of(change))).all());
        });
        all.put("create topic", () -> {
            CreateTopicsOptions check = new CreateTopicsOptions().validateOnly(true);
            return get(client.createTopics(List.of(new NewTopic("unheard", 1, (short) 1)), check).all());
        });
        all.put("elect", () -> get(client.electLeaders(ElectionType.PREFERRED, Set.of(new TopicPartition("shared", 0))).partitions()).size());
        all.put("reassignments", () -> get(client.listPartitionReassignments().reassignments()).size());
        all.put("reassign", () -> get(client.alterPartitionReassignments(
            Map.of(new TopicPartition("shared", 0), Optional.of(new NewPartitionReassignment(List.of(broker))))).all()));
        all.put("quorum", () -> get(client.describeMetadataQuorum().quorumInfo()).voters().size());
        all.put("groups", () -> get(client.listGroups().all()).size() >= 0);
        all.put("idempotent", () -> {
            Properties strict = with("enable.idempotence", "true", "max.block.ms", "5000", "delivery.timeout.ms", "8000", "request.timeout.ms", "7000");
            try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(strict, new ByteArraySerializer(), new ByteArraySerializer())) {
                producer.send(new ProducerRecord<>("shared", 0, null, VALUE)).get(10, TimeUnit.SECONDS);
                return null;
            }
        });
        return all;
    }

    static String names(Collection<AclOperation> operations) {
        if (operations == null) {
            return "none";
        }
        List<String> names = new ArrayList<>();
        operations.forEach(operation -> names.add(operation.name()));
        names.sort(null);
        return String.join(" ", names);
    }

    /** Creates ACLs and waits until every broker that the client may contact has applied them. */
    static void add(List<AclBinding> bindings) throws Exception {
        if (!bindings.isEmpty()) {
            get(admin.createAcls(bindings).all());
            settle(bindings, true);
        }
    }

    static void remove(List<AclBinding> bindings) throws Exception {
        List<AclBindingFilter> filters = new ArrayList<>();
        bindings.forEach(binding -> filters.add(binding.toFilter()));
        if (!filters.isEmpty()) {
            get(admin.deleteAcls(filters).all());
            settle(bindings, false);
        }
    }

    static void settle(List<AclBinding> bindings, boolean there) throws Exception {
        for (int turn = 0; turn < 200; turn++) {
            Collection<AclBinding> known = get(admin.describeAcls(AclBindingFilter.ANY).values());
            if (there ? known.containsAll(bindings) : bindings.stream().noneMatch(known::contains)) {
                return;
            }
            Thread.sleep(50);
        }
        throw new IllegalStateException("the rules do not settle");
    }

    static Properties read(String path) throws Exception {
        Properties properties = new Properties();
        try (FileInputStream file = new FileInputStream(path)) {
            properties.load(file);
        }
        return properties;
    }

    public static void main(String[] arguments) throws Exception {
        settings = read(arguments[1]);
        principal = arguments[2];
        other = arguments[3];
        admin = Admin.create(read(arguments[0]));
        client = Admin.create(with("default.api.timeout.ms", "15000", "request.timeout.ms", "7000"));
        int broker = get(admin.describeCluster().nodes()).iterator().next().id();
        Map<String, List<Rule>> rules = rules();
        List<NewTopic> topics = new ArrayList<>();
        List<AclBinding> bindings = new ArrayList<>();
        topics.add(new NewTopic("shared", 1, (short) 1));
        bindings.add(Rule.allow(AclOperation.ALL).on(ResourceType.TOPIC, "shared", PatternType.LITERAL));
        rules.forEach((name, all) -> {
            for (String prefix : List.of("", "new-")) {
                all.forEach(rule -> bindings.add(rule.on(ResourceType.TOPIC, prefix + "t-" + name, PatternType.LITERAL)));
            }
            all.forEach(rule -> bindings.add(rule.on(ResourceType.GROUP, "g-" + name, PatternType.LITERAL)));
            topics.add(new NewTopic("t-" + name, 1, (short) 1));
        });
        topics.add(new NewTopic("t-prefixed-1", 1, (short) 1));
        for (String prefix : List.of("t-pref", "new-t-pref")) {
            bindings.add(Rule.allow(AclOperation.ALL).on(ResourceType.TOPIC, prefix, PatternType.PREFIXED));
        }
        bindings.add(Rule.allow(AclOperation.ALL).on(ResourceType.GROUP, "g-pref", PatternType.PREFIXED));
        get(admin.createTopics(topics).all());
        add(bindings);
        List<String> cases = new ArrayList<>(rules.keySet());
        cases.add("prefixed-1");
        print("topics listed", () -> new java.util.TreeSet<>(get(client.listTopics().names())));
        for (String name : cases) {
            ofTopics().forEach((operation, action) -> print("topic " + name + ", " + operation, action.apply("t-" + name)));
            ofGroups().forEach((operation, action) -> print("group " + name + ", " + operation, action.apply("g-" + name)));
        }
        print("a topic that does not exist, described", () -> get(client.describeTopics(List.of("missing")).allTopicNames()).size());
        Map<String, List<AclBinding>> onCluster = new TreeMap<>();
        onCluster.put("none", List.of());
        for (AclOperation operation : List.of(AclOperation.CREATE, AclOperation.ALTER, AclOperation.DESCRIBE, AclOperation.CLUSTER_ACTION,
                AclOperation.DESCRIBE_CONFIGS, AclOperation.ALTER_CONFIGS, AclOperation.IDEMPOTENT_WRITE, AclOperation.ALL)) {
            onCluster.put(operation.name().toLowerCase(), List.of(Rule.allow(operation).on(ResourceType.CLUSTER, CLUSTER, PatternType.LITERAL)));
        }
        for (Map.Entry<String, List<AclBinding>> entry : onCluster.entrySet()) {
            add(entry.getValue());
            ofCluster(broker).forEach((operation, action) -> print("cluster " + entry.getKey() + ", " + operation, action));
            remove(entry.getValue());
        }
        client.close(Duration.ZERO);
        admin.close(Duration.ZERO);
    }
}
