package synod;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/** Converts between JSON and maps, lists, strings, booleans and null, with the limits of an instance's record. */
final class Json {
    static final int MAX_BYTES = 64 << 10;

    private static final JsonFactory FACTORY = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .streamReadConstraints(limits())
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

    private static StreamReadConstraints limits() {
        StreamReadConstraints.Builder limits =
                StreamReadConstraints.builder().maxNestingDepth(32).maxNumberLength(MAX_BYTES);
        try {
            return limits.maxNameLength(MAX_BYTES).build();
        } catch (NoSuchMethodError e) { // Jackson 2.15, which Spring Boot 3.2 imposes, does not limit names
            return limits.build();
        }
    }

    /** Throws IOException unless the data is one object within the limits. */
    static Members parseObject(byte[] data) throws IOException {
        if (data == null || data.length > MAX_BYTES) {
            throw new IOException("a record is missing or too large");
        }
        String text = ESCAPES.matcher(Text.decode(data)).replaceAll(match -> match.group(1) == null ? "$0" : "\ufffd");
        try (JsonParser parser = FACTORY.createParser(text.startsWith("\ufeff") ? text.substring(1) : text)) {
            Members object = parser.nextToken() == JsonToken.START_OBJECT ? readObject(parser) : null;
            if (object == null || parser.nextToken() != null) {
                throw new IOException("a record is not one object");
            }
            return object;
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
            default -> new Numeral(parser.getText());
        };
    }

    private static String readText(JsonParser parser) throws IOException {
        String text = parser.getText();
        if (text.indexOf(0) >= 0) {
            throw new IOException("a string contains NUL");
        }
        return text;
    }

    static byte[] encode(Map<String, ?> object) {
        StringWriter text = new StringWriter();
        try (JsonGenerator generator = FACTORY.createGenerator(text)) {
            write(generator, object);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return text.toString().getBytes(UTF_8);
    }

    private static void write(JsonGenerator generator, Object value) throws IOException {
        if (value instanceof Map<?, ?> members) {
            generator.writeStartObject();
            for (Map.Entry<?, ?> member : members.entrySet()) {
                generator.writeFieldName((String) member.getKey());
                write(generator, member.getValue());
            }
            generator.writeEndObject();
        } else if (value instanceof List<?> elements) {
            generator.writeStartArray();
            for (Object element : elements) {
                write(generator, element);
            }
            generator.writeEndArray();
        } else if (value instanceof Numeral numeral) {
            generator.writeNumber(numeral.text);
        } else {
            generator.writeObject(value);
        }
    }
}
