package methods;

import java.lang.reflect.*;
import java.util.*;

/** Wraps the clients of one interface, prints the outcome of each call, and tracks the methods that are left. */
final class Recorder {
    /** Describes the calls that follow. */
    static String step = "";

    private final String name;
    private final Class<?> type;
    private final Set<Method> uncalled = new HashSet<>();
    private final Map<String, Integer> counts = new HashMap<>();
    private boolean quiet;

    Recorder(String name, Class<?> type) {
        this.name = name;
        this.type = type;
        for (Method m : type.getMethods()) {
            if (!Modifier.isStatic(m.getModifiers())) uncalled.add(m);
        }
    }

    /** Returns a client whose failed calls print their exception and return null, so that the run continues. */
    @SuppressWarnings("unchecked")
    <T> T wrap(T client) {
        return (T) Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, m, args) -> {
            uncalled.remove(m);
            if (m.isDefault()) return InvocationHandler.invokeDefault(proxy, m, args);
            try {
                Object result = m.invoke(client, args);
                if (!quiet) print(m.getName(), m.getName().equals("metrics") ? result != null : result);
                return result;
            } catch (InvocationTargetException e) {
                if (quiet) throw e.getCause();
                print(m.getName(), e.getCause());
                return m.getReturnType() == long.class ? (Object) (-1L) : null;
            }
        });
    }

    void print(String method, Object result) throws Exception {
        String call = name + "." + method + ": " + step;
        int count = counts.merge(call, 1, Integer::sum);
        Facts.print(count == 1 ? call : call + " #" + count, result);
    }

    /** Polls until some records have arrived, and prints them as one result: the number of polls varies. */
    <R> List<R> poll(int count, java.util.function.Supplier<Iterable<R>> poll) throws Exception {
        var all = new ArrayList<R>();
        quiet = true;
        EveryMethod.await(count + " records", () -> {
            poll.get().forEach(all::add);
            return all.size() >= count;
        });
        quiet = false;
        print("poll", all);
        return all;
    }

    void requireAllCalled() {
        if (!uncalled.isEmpty()) throw new IllegalStateException(name + " has methods without a call: " + uncalled);
    }
}
