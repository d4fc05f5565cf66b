package synod;

import java.util.function.Function;

/** The body of RESPONSE. */
record Response(long xid, long code, long revision, String message, Fields result) {
    static Response decode(Fields fields) {
        boolean hasMessage = fields.number(1) != 0 && fields.get(4) instanceof String;
        return new Response(
                fields.id(0),
                fields.number(1),
                fields.number(2),
                hasMessage ? fields.text(4) : "",
                hasMessage ? Fields.EMPTY : fields.array(4));
    }

    /** Returns null for a success. */
    SynodException error() {
        return code == 0 ? null : ErrorCode.fromWire(code, message).at(revision);
    }

    /** Reports whether the error is of the class retry. */
    boolean isRetry() {
        return code >= 40 && code <= 47 && code != ErrorCode.NO_SPACE.number() || code >= 60 && code <= 63;
    }

    /** Decodes the result of a write. If that is malformed, the error must not claim that nothing has changed. */
    <T> T decodeWritten(Function<Fields, T> decoder) {
        try {
            return decoder.apply(result);
        } catch (SynodException e) {
            throw ErrorCode.UNKNOWN_OUTCOME.causedBy(e);
        }
    }
}
