import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.DataInputStream;
import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.ShareFetchResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.requests.ResponseHeader;
import org.apache.kafka.common.requests.ShareFetchResponse;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Sends the requests of a script to a single broker, encoded by Kafka's own classes. Prints
 * {@code LABEL-API vVERSION, line NUMBER}, a tab and the response as JSON for each request.
 * {@code scripts/README.md} describes the syntax.
 *
 * <pre>Script BOOTSTRAP FILE</pre>
 */
public final class Script {
    private static final JsonMapper JSON = JsonMapper.builder().enable(JsonReadFeature.ALLOW_UNQUOTED_FIELD_NAMES).build();
    private static final Pattern REQUEST = Pattern.compile("(\\S+): (\\w+) v(\\d+) (\\{.*?\\})(?: until (.+))?");
    /** Kafka takes about 30 seconds to describe the offsets of a partition that does not exist. */
    private static final Duration TIMEOUT = Duration.ofSeconds(120);

    private final Map<String, String> macros = new HashMap<>();
    private final Map<String, String> topicIds = new HashMap<>();
    private final Map<String, Integer> memberEpochs = new HashMap<>();
    /** One connection for each member ID. */
    private final Map<String, Socket> connections = new HashMap<>();
    private final String bootstrap;
    private final Admin admin;

    public static void main(String[] arguments) throws Exception {
        var script = new Script(arguments[0]);
        int number = 0;
        for (String line : Files.readAllLines(Path.of(arguments[1]))) {
            number++;
            if (!line.isBlank() && !line.startsWith("#")) script.execute(line, number);
        }
        script.admin.close();
    }

    private Script(String bootstrap) {
        this.bootstrap = bootstrap;
        admin = Admin.create(Map.<String, Object>of("bootstrap.servers", bootstrap));
    }

    private void execute(String source, int number) throws Exception {
        String line = Pattern.compile("\\$(\\w+)").matcher(source).replaceAll(name -> macros.get(name.group(1)));
        String[] words = line.split(" ", 3);
        switch (words[0]) {
            case "let" -> macros.put(words[1], words[2]);
            case "topic" -> {
                var topic = new NewTopic(words[1], Integer.parseInt(words[2]), (short) 1);
                String id = admin.createTopics(List.of(topic)).topicId(words[1]).get().toString();
                topicIds.put(words[1], id);
                macros.put(words[1], '"' + id + '"');
            }
            case "config" -> {
                String[] setting = words[2].split("=");
                var change = new AlterConfigOp(new ConfigEntry(setting[0], setting[1]), AlterConfigOp.OpType.SET);
                var group = new ConfigResource(ConfigResource.Type.GROUP, words[1]);
                admin.incrementalAlterConfigs(Map.of(group, List.of(change))).all().get();
            }
            case "produce" -> produce(words[1], Integer.parseInt(words[2]));
            default -> request(line, number);
        }
    }

    private void produce(String topic, int count) {
        var settings = Map.<String, Object>of("bootstrap.servers", bootstrap, "linger.ms", 60_000, "enable.idempotence", false);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int index = 0; index < count; index++) producer.send(new ProducerRecord<>(topic, 0, null, "value"));
        }
    }

    private void request(String line, int number) throws Exception {
        var parts = REQUEST.matcher(line);
        if (!parts.matches()) throw new IllegalArgumentException("line " + number + " is malformed: " + line);
        var api = Arrays.stream(ApiMessageType.values()).filter(type -> type.name.equals(parts.group(2))).findAny().orElseThrow();
        short version = Short.parseShort(parts.group(3));
        var fields = (ObjectNode) JSON.readTree(parts.group(4));
        String member = fields.path("memberId").asText();
        boolean usesLatestEpoch = fields.path("memberEpoch").isTextual();
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (true) {
            if (usesLatestEpoch) fields.put("memberEpoch", memberEpochs.getOrDefault(member, 0));
            JsonNode response = call(member, api, version, (ApiMessage) convert(fields, api.newRequest().getClass()));
            if (response.path("memberEpoch").asInt() > 0) memberEpochs.put(member, response.get("memberEpoch").asInt());
            String text = response.toString();
            for (var topic : topicIds.entrySet()) text = text.replace(topic.getValue(), "ID of " + topic.getKey());
            boolean isDone = parts.group(5) == null || Pattern.compile(parts.group(5)).matcher(text).find();
            if (!isDone && System.nanoTime() < deadline) {
                Thread.sleep(100);
                continue;
            }
            System.out.printf("%s-%s v%d, line %d\t%s%n", parts.group(1), api.name, version, number, text);
            if (!isDone) throw new IllegalStateException("line " + number + " timed out: " + text);
            return;
        }
    }

    private JsonNode call(String member, ApiMessageType api, short version, ApiMessage request) throws Exception {
        var header = new RequestHeader(ApiKeys.forId(api.apiKey()), version, "script", 1);
        var frame = RequestUtils.serialize(header.data(), header.headerVersion(), request, version);
        if (!connections.containsKey(member)) {
            String[] address = bootstrap.split(":");
            connections.put(member, new Socket(address[0], Integer.parseInt(address[1])));
        }
        var socket = connections.get(member);
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        byte[] bytes;
        try {
            socket.getOutputStream().write(ByteBuffer.allocate(4 + frame.remaining()).putInt(frame.remaining()).put(frame).array());
            var input = new DataInputStream(socket.getInputStream());
            bytes = input.readNBytes(input.readInt());
        } catch (IOException error) {
            connections.remove(member).close();
            return JSON.createObjectNode().put("noResponse", error.getClass().getSimpleName());
        }
        var buffer = ByteBuffer.wrap(bytes);
        ResponseHeader.parse(buffer, api.responseHeaderVersion(version));
        var response = api.newResponse();
        response.read(new ByteBufferAccessor(buffer), version);
        var converter = Class.forName(response.getClass().getName() + "JsonConverter");
        var json = (JsonNode) converter.getMethod("write", response.getClass(), short.class).invoke(null, response, version);
        if (response instanceof ShareFetchResponseData fetch) addBatchRanges(fetch, json);
        return json;
    }

    /** Adds the offset ranges of the record batches, which Kafka's JSON converter leaves out. */
    private static void addBatchRanges(ShareFetchResponseData fetch, JsonNode json) {
        var nodes = json.findParents("acquiredRecords").iterator();
        for (var topic : fetch.responses()) {
            for (var partition : topic.partitions()) {
                var ranges = ((ObjectNode) nodes.next()).putArray("records");
                for (var batch : ShareFetchResponse.recordsOrFail(partition).batches()) {
                    ranges.add(batch.baseOffset() + "-" + batch.lastOffset());
                }
            }
        }
    }

    /** Builds a value of a message field. Unlike Kafka's JSON converters, allows fields to be omitted. */
    @SuppressWarnings("unchecked")
    private static Object convert(JsonNode json, Type type) throws Exception {
        if (json.isNull()) return null;
        if (type instanceof ParameterizedType list) {
            var items = new ArrayList<>();
            for (var item : json) items.add(convert(item, list.getActualTypeArguments()[0]));
            return items;
        }
        var target = (Class<?>) type;
        if (target == Uuid.class) return Uuid.fromString(json.asText());
        if (!json.isContainerNode()) return JSON.treeToValue(json, target);
        Object value = target.getConstructor().newInstance();
        if (json.isArray()) {
            var itemType = ((ParameterizedType) target.getGenericSuperclass()).getActualTypeArguments()[0];
            for (var item : json) ((Collection<Object>) value).add(convert(item, itemType));
        }
        for (var field : json.properties()) {
            Method setter = Arrays.stream(target.getMethods())
                    .filter(method -> method.getName().equalsIgnoreCase("set" + field.getKey())).findAny()
                    .orElseThrow(() -> new IllegalArgumentException(target + " has no field " + field.getKey()));
            setter.invoke(value, convert(field.getValue(), setter.getGenericParameterTypes()[0]));
        }
        return value;
    }
}
