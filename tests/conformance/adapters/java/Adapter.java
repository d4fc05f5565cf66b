import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import synod.ErrorCode;
import synod.SynodException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;

/** The conformance suite's adapter for the Java library. tests/conformance/README.md describes its protocol. */
final class Adapter {
    /** Handles the requests on one object, and returns the fields of the response. */
    interface Handler {
        Map<String, Object> handle(Request request) throws Exception;
    }

    static final Map<String, Object> NOTHING = Map.of();

    private static final JsonFactory JSON = new JsonFactory();
    private static final Map<Long, Handler> OBJECTS = new ConcurrentHashMap<>();

    private Adapter() {}

    record Request(Map<String, String> fields) {
        String text(String name) {
            return fields.getOrDefault(name, "");
        }

        byte[] bytes(String name) {
            return text(name).getBytes(UTF_8);
        }

        long number(String name) {
            return Long.parseLong(fields.getOrDefault(name, "0"));
        }

        boolean flag(String name) {
            return text(name).equals("true");
        }

        Duration millis(String name) {
            return Duration.ofMillis(number(name));
        }

        <T> T await(CompletableFuture<T> future) {
            return future.orTimeout(number("timeout_ms"), TimeUnit.MILLISECONDS).join();
        }

        Map<String, Object> done(CompletableFuture<?> future) {
            await(future);
            return NOTHING;
        }

        /** Names a new object by the ID of this request. */
        void define(Handler handler) {
            OBJECTS.put(number("id"), handler);
        }

        Map<String, Object> unknown() {
            throw new IllegalArgumentException("the object has no operation " + text("op"));
        }
    }

    static String text(byte[] data) {
        return data == null ? "" : new String(data, UTF_8);
    }

    static Map<String, Object> closed(AutoCloseable object) throws Exception {
        object.close();
        return NOTHING;
    }

    static int errorNumber(Throwable error) {
        if (error instanceof SynodException known) {
            return (known.code() == ErrorCode.NO_INSTANCE ? ErrorCode.NOT_FOUND : known.code()).number();
        }
        if (error instanceof CompletionException) {
            return errorNumber(error.getCause());
        }
        return error instanceof TimeoutException ? ErrorCode.TIMEOUT.number() : -1;
    }

    static Map<String, Object> state(boolean isActive, boolean hasEnded, Optional<SynodException> problem) {
        return new HashMap<>(Map.of(
                "active",
                isActive,
                "ended",
                hasEnded,
                "problem",
                problem.map(Adapter::errorNumber).orElse(0)));
    }

    /** Returns the state of an object that has only a problem. */
    static Map<String, Object> state(Optional<SynodException> problem) {
        return state(
                problem.isEmpty(),
                problem.filter(error -> error.code() == ErrorCode.CLOSED).isPresent(),
                problem);
    }

    private static Request parse(String line) throws IOException {
        Map<String, String> fields = new HashMap<>();
        try (JsonParser parser = JSON.createParser(ObjectReadContext.empty(), line)) {
            for (JsonToken token = parser.nextToken(); token != null; token = parser.nextToken()) {
                if (token.isScalarValue() && token != JsonToken.VALUE_NULL) {
                    fields.put(parser.currentName(), parser.getString());
                }
            }
        }
        return new Request(fields);
    }

    private static void write(JsonGenerator out, Object value) {
        switch (value) {
            case null -> out.writeNull();
            case Boolean flag -> out.writeBoolean(flag);
            case Number number -> out.writeNumber(number.toString());
            case byte[] bytes -> out.writeBinary(bytes);
            case Map<?, ?> fields -> {
                out.writeStartObject();
                fields.forEach((key, field) -> write(out.writeName((String) key), field));
                out.writeEndObject();
            }
            case List<?> items -> {
                out.writeStartArray();
                items.forEach(item -> write(out, item));
                out.writeEndArray();
            }
            default -> out.writeString((String) value);
        }
    }

    private static Void serve(Request request) throws IOException {
        Map<String, Object> response = new HashMap<>(Map.of("id", request.number("id")));
        try {
            response.putAll(
                    request.text("op").equals("connect")
                            ? Clients.connect(request)
                            : OBJECTS.get(request.number("on")).handle(request));
        } catch (Exception e) {
            response.putAll(Map.of("error", errorNumber(e), "message", e.toString()));
        }
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        try (JsonGenerator out = JSON.createGenerator(ObjectWriteContext.empty(), line)) {
            write(out, response);
            out.writeRaw('\n');
        }
        System.out.write(line.toByteArray());
        System.out.flush();
        return null;
    }

    public static void main(String[] arguments) throws IOException {
        ExecutorService threads = Executors.newCachedThreadPool();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Request request = parse(line);
            threads.submit(() -> serve(request));
        }
        Runtime.getRuntime().halt(0);
    }
}
