package synod;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WireTest {
    private static final Pattern VECTOR =
            Pattern.compile("^[AB][<>] [A-Z]+ (\\[.*)\n((?: +[0-9a-f ]+\n)+)", Pattern.MULTILINE);

    private record Vector(String text, byte[] bytes) {}

    private static List<Vector> vectors() throws IOException {
        return VECTOR.matcher(Files.readString(Path.of("docs/internals/protocol.md")))
                .results()
                .map(match -> new Vector(
                        match.group(1), HexFormat.of().parseHex(match.group(2).replaceAll("\\s", ""))))
                .toList();
    }

    private static Wire.Frame read(byte[] bytes) throws IOException {
        return Wire.read(new ByteArrayInputStream(bytes));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 6, 7, 8})
    void aMemberBelowLevel7IsRefused(int level) {
        Fields hello = Fields.decode(Wire.encode(1, 1, 2, new byte[16], 1, null, 1, "a", "synod", level));
        if (level >= 7) {
            Handshake.checkHello(hello);
        } else {
            SynodException error = assertThrows(SynodException.class, () -> Handshake.checkHello(hello));
            assertTrue(SynodException.has(error, ErrorCode.WRONG_PROTOCOL));
        }
    }

    private static Object toList(Object value) {
        return value instanceof Fields fields
                ? IntStream.range(0, fields.size())
                        .mapToObj(i -> toList(fields.get(i)))
                        .toList()
                : value;
    }

    /** Uses the notation of the page. */
    private static String show(Object value) {
        if (value instanceof byte[] bytes) {
            String text = new String(bytes, ISO_8859_1);
            return text.matches("[ -~]*")
                    ? "b" + show(text)
                    : "x" + show(HexFormat.of().formatHex(bytes));
        }
        if (value instanceof List<?> items) {
            return items.stream().map(WireTest::show).toList().toString();
        }
        return value instanceof String text ? '"' + text.replace("\"", "\\\"") + '"' : Objects.toString(value, "nil");
    }

    @Test
    void everyVectorIsDecodedAndEncodedAsThePageShowsIt() throws IOException {
        assertTrue(vectors().size() >= 90);
        for (Vector vector : vectors()) {
            Wire.Frame frame = read(vector.bytes);
            List<?> fields = (List<?>) toList(Fields.decode(frame.body()));
            assertEquals(vector.text, show(fields));
            assertArrayEquals(vector.bytes, Wire.frame(frame.type(), Wire.encode(fields.toArray())), vector.text);
        }
    }

    @Test
    void longFramesHaveTheChecksumsOfThePage() {
        Map.of(
                        128,
                        0xde4609c1,
                        129,
                        0xbc95a7e8,
                        240,
                        0xc6671931,
                        241,
                        0x92ffbb5a,
                        1024,
                        0xafc7460d,
                        1025,
                        0x78f98a99,
                        5000,
                        0x39963dd9)
                .forEach((size, checksum) -> {
                    byte[] body = new byte[size];
                    IntStream.range(0, size).forEach(i -> body[i] = (byte) (i % 251));
                    assertEquals(
                            checksum,
                            ByteBuffer.wrap(Wire.frame(Wire.REQUEST, body)).getInt(12));
                });
    }

    @Test
    void identifiersUseAll64Bits() {
        byte[] body = Wire.encode(0xfedcba9876543210L);
        assertEquals("91cffedcba9876543210", HexFormat.of().formatHex(body));
        assertEquals(0xfedcba9876543210L, Fields.decode(body).id(0));
        assertThrows(SynodException.class, () -> Fields.decode(body).number(0));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "01",
                "9000",
                "91",
                "91ff",
                "91d0ff",
                "91c1",
                "9180",
                "91ca00000000",
                "91a1ff",
                "91c67fffffff",
                "91db7fffffff",
                "dd7fffffff",
                "ddffffffff",
                "919191919191919190"
            })
    void aMalformedBodyIsRefused(String hex) {
        assertEquals(
                ErrorCode.BAD_MESSAGE,
                assertThrows(
                                SynodException.class,
                                () -> Fields.decode(HexFormat.of().parseHex(hex)))
                        .code());
    }

    @Test
    void aFrameWithAnyBitFlippedIsRefused() {
        byte[] frame = Wire.frame(Wire.PING, Wire.encode(1, "text"));
        for (int bit = 0; bit < 8 * frame.length; bit++) {
            byte[] flipped = frame.clone();
            flipped[bit / 8] ^= (byte) (1 << bit % 8);
            Exception error = assertThrows(Exception.class, () -> read(flipped));
            assertTrue(error instanceof EOFException || SynodException.has(error, ErrorCode.BAD_MESSAGE));
        }
    }

    @Test
    void theLargestBodyIsReadIntoOneArray() throws IOException {
        var input = new ByteArrayInputStream(Wire.frame(Wire.EVENT, new byte[Wire.MAX_BODY]));
        List<byte[]> targets = new ArrayList<>();
        Wire.Frame frame = Wire.read(new FilterInputStream(input) {
            @Override
            public int read(byte[] target, int offset, int length) throws IOException {
                targets.add(target);
                return super.read(target, offset, Math.min(length, 100_000));
            }
        });
        targets.removeFirst(); // the header
        targets.forEach(target -> assertSame(frame.body(), target));
    }

    @Test
    void aSmallerFrameReusesTheArrayAndLeavesEarlierValuesIntact() throws IOException {
        var array = new Wire.ReusedArray();
        List<byte[]> values = Stream.of("a longer value", "short", "")
                .map(text -> text.getBytes(ISO_8859_1))
                .toList();
        List<Wire.Frame> frames = new ArrayList<>();
        List<Fields> decoded = new ArrayList<>();
        for (byte[] value : values) {
            frames.add(Wire.read(new ByteArrayInputStream(Wire.frame(Wire.EVENT, Wire.encode(1, value))), array));
            decoded.add(frames.getLast().decode());
        }
        for (int i = 0; i < values.size(); i++) {
            assertSame(frames.getFirst().body(), frames.get(i).body());
            assertArrayEquals(values.get(i), decoded.get(i).bytes(1));
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {Wire.MAX_BODY + 1, Integer.MAX_VALUE, -1})
    void aSizeAboveTheLimitIsRefusedFromTheHeaderAlone(int size) {
        byte[] header = ByteBuffer.wrap(Wire.frame(Wire.EVENT, new byte[0]))
                .putInt(size)
                .array();
        assertEquals(
                ErrorCode.BAD_MESSAGE,
                assertThrows(SynodException.class, () -> read(header)).code());
    }

    @Test
    void mutatedBodiesFailOnlyWithBadMessage() throws IOException {
        List<Consumer<Fields>> decoders = List.of(
                fields -> Op.get("/").decode(0, Response.decode(fields).result()),
                fields -> Op.put("/", null).decode(0, Response.decode(fields).result()),
                fields -> Route.Member.decodeAll(Response.decode(fields).result()),
                fields -> fields.array(4).map(Change::decode),
                fields -> fields.array(4).map(item -> Node.decode(item.text(0), 0, item, 1)),
                Fields::refusal);
        Random random = new Random(1);
        for (Vector vector : vectors()) {
            for (int round = 0; round < 300; round++) {
                byte[] body = read(vector.bytes).body();
                random.ints(1 + round % 3, 0, body.length).forEach(i -> body[i] = (byte) random.nextInt());
                try {
                    decoders.get(random.nextInt(decoders.size())).accept(Fields.decode(body));
                } catch (SynodException e) {
                    assertEquals(ErrorCode.BAD_MESSAGE, e.code());
                }
            }
        }
    }
}
