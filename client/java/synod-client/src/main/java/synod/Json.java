package synod;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.json.JsonFactory;

/** Converts between JSON and maps, lists, strings, booleans and null, with the limits of an instance's record. */
final class Json {
    static final int MAX_BYTES = 64 << 10;

    private static final JsonFactory FACTORY = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_PROPERTY_NAMES)
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxNestingDepth(32)
                    .maxNumberLength(MAX_BYTES)
                    .maxNameLength(MAX_BYTES)
                    .build())
            .build();

    /** Group 1 is half of a surrogate pair. It is replaced before parsing, because Jackson refuses one in a key. */
    private static final Pattern ESCAPES = Pattern.compile(
            "(?i)\\\\(?:\\\\|(?-i:u)d[89ab]\\p{XDigit}{2}\\\\ud[c-f]\\p{XDigit}{2}|((?-i:u)d[89a-f]\\p{XDigit}{2}))");

    /** A number as it was written. */
    record Numeral(String text) {}

    /** An object, with the first value of each key. */
    static final class Members extends LinkedHashMap<String, Object> {
        private static final long serialVersionUID = 1;

        /** The keys that occur more than once. */
        final transient Set<String> repeated = new HashSet<>();
    }

    private Json() {}

    /** Throws IOException unless the data is one object within the limits. */
    static Members parseObject(byte[] data) throws IOException {
        if (data == null || data.length > MAX_BYTES) {
            throw new IOException("a record is missing or too large");
        }
        String text = ESCAPES.matcher(Text.decode(data)).replaceAll(match -> match.group(1) == null ? "$0" : "\ufffd");
        try (JsonParser parser =
                FACTORY.createParser(ObjectReadContext.empty(), text.startsWith("\ufeff") ? text.substring(1) : text)) {
            Members object = parser.nextToken() == JsonToken.START_OBJECT ? readObject(parser) : null;
            if (object == null || parser.nextToken() != null) {
                throw new IOException("a record is not one object");
            }
            return object;
        } catch (JacksonException e) {
            throw new IOException(e.getOriginalMessage(), e);
        }
    }

    private static Members readObject(JsonParser parser) throws IOException {
        Members members = new Members();
        while (parser.nextToken() != JsonToken.END_OBJECT) {
            String key = readText(parser);
            Object value = read(parser, parser.nextToken());
            if (members.containsKey(key)) {
                members.repeated.add(key);
            } else {
                members.put(key, value);
            }
        }
        return members;
    }

    private static List<Object> readArray(JsonParser parser) throws IOException {
        List<Object> elements = new ArrayList<>();
        for (JsonToken token = parser.nextToken(); token != JsonToken.END_ARRAY; token = parser.nextToken()) {
            elements.add(read(parser, token));
        }
        return elements;
    }

    private static Object read(JsonParser parser, JsonToken token) throws IOException {
        return switch (token) {
            case START_OBJECT -> readObject(parser);
            case START_ARRAY -> readArray(parser);
            case VALUE_STRING -> readText(parser);
            case VALUE_TRUE, VALUE_FALSE -> parser.getBooleanValue();
            case VALUE_NULL -> null;
            default -> new Numeral(parser.getString());
        };
    }

    private static String readText(JsonParser parser) throws IOException {
        String text = parser.getString();
        if (text.indexOf(0) >= 0) {
            throw new IOException("a string contains NUL");
        }
        return text;
    }

    static byte[] encode(Map<String, ?> object) {
        StringWriter text = new StringWriter();
        try (JsonGenerator generator = FACTORY.createGenerator(ObjectWriteContext.empty(), text)) {
            write(generator, object);
        }
        return text.toString().getBytes(UTF_8);
    }

    private static void write(JsonGenerator generator, Object value) {
        switch (value) {
            case null -> generator.writeNull();
            case String text -> generator.writeString(text);
            case Boolean flag -> generator.writeBoolean(flag);
            case Number number -> generator.writeNumber(number.toString());
            case Numeral(String text) -> generator.writeNumber(text);
            case Map<?, ?> members -> {
                generator.writeStartObject();
                members.forEach((key, member) -> write(generator.writeName((String) key), member));
                generator.writeEndObject();
            }
            case List<?> elements -> {
                generator.writeStartArray();
                elements.forEach(element -> write(generator, element));
                generator.writeEndArray();
            }
            default -> throw new IllegalArgumentException("not a JSON value: " + value.getClass());
        }
    }
}
