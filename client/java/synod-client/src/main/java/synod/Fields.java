package synod;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.msgpack.core.MessageFormat;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePackException;
import org.msgpack.core.MessageUnpacker;

/** A decoded array. A field that is nil or missing reads as 0, false or empty, and one of another type is BAD_MESSAGE. */
final class Fields {
    static final Fields EMPTY = new Fields(List.of());

    private static final int MAX_DEPTH = 8;

    private final List<Object> values;

    private Fields(List<Object> values) {
        this.values = values;
    }

    static Fields decode(byte[] body) {
        return decode(body, body.length);
    }

    /** Decodes the beginning of an array, and copies all values out of it. */
    static Fields decode(byte[] body, int size) {
        try (MessageUnpacker unpacker = MessagePack.newDefaultUnpacker(body, 0, size)) {
            if (unpack(unpacker, size, 0) instanceof Fields fields && !unpacker.hasNext()) {
                return fields;
            }
            throw malformed("the body is not one array");
        } catch (IOException | MessagePackException e) {
            throw malformed("a value is truncated or invalid");
        }
    }

    /** Trusts no length, unlike MessageUnpacker.unpackValue(). */
    private static Object unpack(MessageUnpacker unpacker, int size, int depth) throws IOException {
        MessageFormat format = unpacker.getNextFormat();
        return switch (format.getValueType()) {
            case NIL -> {
                unpacker.unpackNil();
                yield null;
            }
            case BOOLEAN -> unpacker.unpackBoolean();
            case INTEGER ->
                format == MessageFormat.UINT64
                        ? unpacker.unpackBigInteger().longValue()
                        : checked(unpacker.unpackLong());
            case STRING -> Text.decode(payload(unpacker, unpacker.unpackRawStringHeader(), size));
            case BINARY -> payload(unpacker, unpacker.unpackBinaryHeader(), size);
            case ARRAY -> unpackArray(unpacker, size, depth);
            default -> throw malformed("a value is of a type that the protocol does not use");
        };
    }

    private static Fields unpackArray(MessageUnpacker unpacker, int size, int depth) throws IOException {
        if (depth == MAX_DEPTH) {
            throw malformed("arrays are nested too deeply");
        }
        int count = unpacker.unpackArrayHeader();
        List<Object> values = new ArrayList<>(Math.min(count, 20));
        while (values.size() < count) {
            values.add(unpack(unpacker, size, depth + 1));
        }
        return new Fields(values);
    }

    private static byte[] payload(MessageUnpacker unpacker, int length, int size) throws IOException {
        if (length > size - unpacker.getTotalReadBytes()) {
            throw malformed("a value is truncated");
        }
        return unpacker.readPayload(length);
    }

    private static long checked(long number) {
        if (number < 0) {
            throw malformed("a number is out of range");
        }
        return number;
    }

    private static SynodException malformed(String reason) {
        return ErrorCode.BAD_MESSAGE.error(reason);
    }

    int size() {
        return values.size();
    }

    Object get(int index) {
        return index < values.size() ? values.get(index) : null;
    }

    private <T> T get(int index, Class<T> type, T absent) {
        Object value = get(index);
        if (value != null && !type.isInstance(value)) {
            throw malformed("a field has the wrong type");
        }
        return value == null ? absent : type.cast(value);
    }

    /** Reads all 64 bits of an identifier. */
    long id(int index) {
        return get(index, Long.class, 0L);
    }

    /** Reads a revision or a count, which never reaches 2^63. */
    long number(int index) {
        return checked(id(index));
    }

    /** Reads milliseconds as nanoseconds. */
    long duration(int index) {
        return Clock.fromMillis(number(index));
    }

    boolean flag(int index) {
        return get(index, Boolean.class, false);
    }

    String text(int index) {
        return get(index, String.class, "");
    }

    /** Returns null for nil. */
    byte[] bytes(int index) {
        return get(index, byte[].class, null);
    }

    Fields array(int index) {
        return get(index, Fields.class, EMPTY);
    }

    /** Returns the constant with this position, or the last one, which stands for values of later releases. */
    <E> E constant(int index, E[] constants, int first) {
        long position = number(index) - first;
        return constants[position >= 0 && position < constants.length ? (int) position : constants.length - 1];
    }

    /** Decodes an array of arrays. */
    <T> List<T> map(Function<Fields, T> decoder) {
        return IntStream.range(0, size()).mapToObj(i -> decoder.apply(array(i))).toList();
    }

    /** Decodes the body of REFUSED, or the items of END. */
    SynodException refusal() {
        return number(0) == 0 ? malformed(text(1)) : ErrorCode.fromWire(number(0), text(1));
    }
}
