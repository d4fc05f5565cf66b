package synod;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class InstanceRecordTest {
    private static final String CURATOR = """
            {"address":"a","port":null,"sslPort":443,"serviceType":"DYNAMIC","registrationTimeUTC":1,
             "payload":{"@class":"x","metadata":{"instance_status":"OUT_OF_SERVICE"}}}""";
    private static final Instance FULL = Instance.onPort(80)
            .withId("id")
            .withAddress("::1")
            .withHealth(Health.WARNING)
            .withWeight(7)
            .withZone("\"z\"")
            .withVersion("\ud83d\ude00")
            .withTags("a", "b")
            .withMetadata(Map.of("k", "line\n"));

    private static Instance decode(String json) {
        return InstanceRecord.decode("id", json.replace('\'', '"').getBytes(UTF_8)).instance;
    }

    private static Instance decodeWith(String fields) {
        return decode("{'address':'a','port':1," + fields + "}");
    }

    @Test
    void aRecordSurvivesEncoding() {
        assertEquals(FULL, InstanceRecord.decode("id", new InstanceRecord(FULL).encode()).instance);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'state':null,'weight':2.0",
                "'STATE':'x','y':1,'y':1e999",
                "'checks':[7,{'status':[]}]",
                "'sharing':1,'maintenance':2"
            })
    void whatReadersDoNotKnowIsIgnored(String fields) {
        assertEquals(Health.PASSING, decodeWith(fields).health());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'port':1",
                "'state':''",
                "'state':'PASSING'",
                "'weight':0",
                "'weight':1.5",
                "'tags':[null]",
                "'zone':'\\n'",
                "'x':'\\u0000'",
                "'metadata':{'a':'1','a':'2'}",
                "'x':1}{'x':1",
                "'x':[1"
            })
    void anInvalidFieldMakesARecordMalformed(String fields) {
        assertNull(decodeWith(fields));
    }

    @Test
    void depthAndSizeAreLimited() {
        assertNotNull(decodeWith("'x':" + "[".repeat(31) + "]".repeat(31)));
        assertNull(decodeWith("'x':" + "[".repeat(32) + "]".repeat(32)));
        assertNotNull(decodeWith("'" + "x".repeat(60_000) + "':" + "1".repeat(5000)));
        assertNull(decodeWith("'x':'" + "x".repeat(1 << 16) + "'"));
    }

    @Test
    void anAddressIsAHostAndNoWildcard() {
        for (String address : List.of("::1", "fe80::1%eth9", "0.test", "a_b")) {
            assertNotNull(decode("{'port':1,'address':'" + address + "'}"), address);
        }
        for (String address :
                List.of("", "0.0.0.0", "0", "0x0.00", "::", "::0%eth0", "::ffff:0.0.0.0", "[::1]", "a:1", "a/b")) {
            assertNull(decode("{'port':1,'address':'" + address + "'}"), address);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"::1", "fd00::", "1:0:0:2::3", "1::2:0:0:3:4", "1:0:2:3:4:5:6:7", "10::10", "10.0.0.1"})
    void anOwnAddressHasItsStandardForm(String address) {
        assertEquals(address, Endpoint.format(Endpoint.literal(address)));
    }

    @Test
    void curatorsRecordIsRead() {
        Instance expected = Instance.onPort(443)
                .withId("id")
                .withAddress("a")
                .withHealth(Health.DRAINING)
                .withMetadata(Map.of("instance_status", "OUT_OF_SERVICE", "ssl_port", "443"));
        assertEquals(expected, decode(CURATOR));
    }

    @Test
    void rewritingKeepsUnknownFields() throws IOException {
        byte[] json = "{\"z\":[1e999,12345678901234567890123,null,true],\"a\":{}}".getBytes(UTF_8);
        assertArrayEquals(json, Json.encode(Json.parseObject(json)));
    }

    @Test
    void mutatedRecordsAreMalformedOrSurviveEncoding() {
        Random random = new Random(1);
        String tokens = "{}[]\",:\\ 0e.-unt\u00ff";
        for (int round = 0; round < 20_000; round++) {
            byte[] data = round % 2 == 0 ? CURATOR.getBytes(UTF_8) : new InstanceRecord(FULL).encode();
            random.ints(1 + round % 3, 0, data.length)
                    .forEach(i -> data[i] = (byte) tokens.charAt(random.nextInt(tokens.length())));
            InstanceRecord record = InstanceRecord.decode(
                    "id", Arrays.copyOf(data, round % 7 == 0 ? random.nextInt(data.length) : data.length));
            if (record.instance != null) {
                assertEquals(record.instance, InstanceRecord.decode("id", record.encode()).instance);
            }
        }
    }
}
