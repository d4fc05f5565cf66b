package synod;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A signed 64-bit number, stored in decimal in a node. It is 0 while the node is missing. */
public final class Counter {
    private static final Pattern NUMBER = Pattern.compile("[ \t\r\n]*+(-?[0-9]++)[ \t\r\n]*+");

    private final Core core;
    private final String path;

    Counter(Core core, String path) {
        this.core = core;
        this.path = path;
    }

    private static long parse(byte[] data) {
        Matcher number = NUMBER.matcher(data == null ? "0" : new String(data, ISO_8859_1));
        try {
            return Long.parseLong(number.matches() ? number.group(1) : "");
        } catch (NumberFormatException _) {
            throw ErrorCode.BAD_ARGUMENT.error("the node's data is not a 64-bit decimal number");
        }
    }

    private Operation<Long> addCall(long delta) {
        if (delta == 0) {
            return getCall();
        }
        return new Operation<>(core, "add", path, scope -> {
            byte[] body = Wire.encode(Text.checkPath(path), 0, null, List.of(), delta);
            return scope.send(Call.write(Wire.ADD, body, null))
                    .map(response -> response.decodeWritten(result -> parse(result.bytes(0))));
        });
    }

    /**
     * Adds atomically, and returns the sum. It fails with BAD_ARGUMENT if the node's data is not a number, or if the sum
     * overflows. Adding 0 is the same as {@link #get}.
     */
    public long add(long delta) {
        return addCall(delta).join();
    }

    /** Like {@link #add}, as a future. */
    public CompletableFuture<Long> addAsync(long delta) {
        return addCall(delta).future();
    }

    private Operation<Long> getCall(ReadOption... options) {
        return new Operation<>(
                core,
                "get",
                path,
                scope -> new Reads(core, scope, options)
                        .data(path)
                        .ignore(ErrorCode.NOT_FOUND)
                        .map(Counter::parse));
    }

    /** Returns the value. It fails with BAD_ARGUMENT if the node's data is not a number. */
    public long get(ReadOption... options) {
        return getCall(options).join();
    }

    /** Like {@link #get}, as a future. */
    public CompletableFuture<Long> getAsync(ReadOption... options) {
        return getCall(options).future();
    }
}
