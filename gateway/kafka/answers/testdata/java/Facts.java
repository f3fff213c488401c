package methods;

import java.lang.reflect.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;

/** Prints all that the getters of a result return, in the format of recording_test.go. */
final class Facts {
    /** The names of topics by their IDs, which each broker chooses itself. */
    static final Map<Uuid, String> TOPICS = new HashMap<>();

    /** Of these fields, only the presence of a value is compared. */
    private static final String VARYING = ".*([eE]poch|Timestamp|TimeMs|producerId|generationId|memberId|consumerId"
        + "|clusterId|port|size|totalBytes|usableBytes|documentation|LogDir|highWatermark|logEndOffset)";

    private Facts() {}

    static void print(String call, Object result) throws Exception {
        System.out.println("# " + call + "\nversions 0");
        walk("answer", "", result);
    }

    /** Prints the value at a path of getters, which starts at the innermost element of a map or list. */
    private static void walk(String element, String path, Object value) throws Exception {
        if (value instanceof Future<?> future) {
            try {
                walk(element, path, future.get());
            } catch (ExecutionException e) {
                walk(element, path, e.getCause());
            }
        } else if (value instanceof Optional<?> optional) {
            walk(element, path, optional.orElse(null));
        } else if (value instanceof Map<?, ?> map) {
            for (var e : map.entrySet()) {
                String key = text(e.getKey());
                if (!key.startsWith("__")) { // internal topics, and auxiliary topics and groups
                    walk(join(element.equals("answer") ? "" : element, path) + "[" + key + "]", "", e.getValue());
                }
            }
        } else if (value instanceof Collection<?> all) {
            var byKey = new TreeMap<String, Object>();
            for (Object one : all) {
                String key = key(one);
                while (byKey.containsKey(key)) key += "+";
                byKey.put(key, one);
            }
            walk(element, path, byKey);
        } else if (isStructure(value)) {
            for (Method m : value.getClass().getMethods()) {
                if (isGetter(m)) walk(element, join(path, m.getName()), get(m, value));
            }
        } else {
            String text = text(value);
            boolean varies = path.matches(VARYING) && !(value instanceof Throwable) && !text.matches("null|-1|\"\"");
            System.out.println(element + " " + (path.isEmpty() ? "value" : path) + "=" + (varies ? "some" : text));
        }
    }

    private static String join(String a, String b) {
        return a.isEmpty() || b.isEmpty() ? a + b : a + "." + b;
    }

    private static boolean isStructure(Object v) {
        return v != null && v.getClass().getName().startsWith("org.apache.kafka.") && !(v instanceof Enum
            || v instanceof Throwable || v instanceof Uuid || v instanceof TopicPartition || v instanceof Node);
    }

    private static boolean isGetter(Method m) {
        return m.getParameterCount() == 0 && !Modifier.isStatic(m.getModifiers()) && m.getReturnType() != void.class
            && !m.getName().matches("getClass|hashCode|toString|toFilter|iterator|spliterator|nodeApiVersions");
    }

    private static Object get(Method m, Object target) throws IllegalAccessException {
        try {
            return m.invoke(target);
        } catch (InvocationTargetException e) {
            return e.getCause();
        }
    }

    /** Names an element of a collection, whose order is often that of a hash table. */
    private static String key(Object v) throws IllegalAccessException {
        if (!isStructure(v) || v instanceof ConfigResource) return text(v);
        for (String name : List.of("name", "groupId", "transactionalId", "offset", "partition", "clientId")) {
            for (Method m : v.getClass().getMethods()) {
                if (isGetter(m) && m.getName().equals(name)) return text(get(m, v));
            }
        }
        return "0";
    }

    private static String text(Object v) {
        if (v instanceof Throwable) return v.getClass().getSimpleName();
        if (v instanceof Uuid id) return id.equals(Uuid.ZERO_UUID) ? "no-id" : "id:" + TOPICS.getOrDefault(id, "other");
        if (v instanceof TopicIdPartition p) return text(p.topicId()) + ":" + p.topicPartition();
        if (v instanceof Node node) return "broker-" + node.id();
        if (v instanceof ConfigResource r) return r.name() + ":" + r.type();
        if (v instanceof OptionalInt n) return text(n.isPresent() ? n.getAsInt() : null);
        if (v instanceof OptionalLong n) return text(n.isPresent() ? n.getAsLong() : null);
        if (v instanceof Object[] all) return text(Arrays.stream(all).map(Facts::text).toList());
        String text = String.valueOf(v).replaceAll("\\s", "_").replaceAll("^/[a-zA-Z].*", "directory");
        return text.isEmpty() ? "\"\"" : text;
    }
}
