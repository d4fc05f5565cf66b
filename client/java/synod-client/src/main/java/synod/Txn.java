package synod;

import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * An immutable transaction: {@code Txn.when(conditions).then(operations).otherwise(operations)}. One branch runs, in one
 * revision, and its operations see the earlier ones.
 */
public final class Txn {
    /**
     * Describes a transaction that was committed.
     *
     * @param succeeded whether the conditions held
     * @param results one for each operation of the branch that ran
     */
    public record Outcome(long revision, boolean succeeded, List<Result> results) {}

    private final List<Condition> conditions;
    private final List<Op> then;
    private final List<Op> otherwise;

    private Txn(List<Condition> conditions, List<Op> then, List<Op> otherwise) {
        this.conditions = conditions;
        this.then = then;
        this.otherwise = otherwise;
    }

    /** Begins a transaction with conditions, of which there may be none. */
    public static Txn when(Condition... conditions) {
        return new Txn(List.of(conditions), List.of(), List.of());
    }

    /** Adds operations that run if all conditions hold. */
    public Txn then(Op... ops) {
        return new Txn(conditions, Stream.concat(then.stream(), Stream.of(ops)).toList(), otherwise);
    }

    /** Adds operations that run if a condition does not hold. */
    public Txn otherwise(Op... ops) {
        return new Txn(
                conditions,
                then,
                Stream.concat(otherwise.stream(), Stream.of(ops)).toList());
    }

    /** Executes it in this session, or in any if that is null. */
    Step<Outcome> execute(Scope scope, SessionState session) {
        Call call = toCall(session);
        return outcomeOf(call, scope.send(call));
    }

    Call toCall(SessionState session) {
        return Call.write(
                Wire.TXN,
                Wire.encode(conditions.stream().map(Condition::encode).toList(), encode(then), encode(otherwise)),
                session);
    }

    Step<Outcome> outcomeOf(Call call, Step<Response> sent) {
        return sent.handle((response, error) -> error != null
                ? Step.failed(blame(call.response, error))
                : Step.of(response.decodeWritten(result -> decode(response.revision(), result))));
    }

    private static List<?> encode(List<Op> ops) {
        return ops.stream()
                .map(op -> List.of(op.number, new Wire.Packed(op.body())))
                .toList();
    }

    private Outcome decode(long revision, Fields result) {
        List<Op> ops = result.flag(0) ? then : otherwise;
        return new Outcome(
                revision,
                result.flag(0),
                IntStream.range(0, ops.size())
                        .mapToObj(i -> ops.get(i)
                                .decode(revision, result.array(2).array(i).array(1)))
                        .toList());
    }

    private SynodException blame(Response response, SynodException error) {
        Fields result = response == null ? Fields.EMPTY : response.result();
        List<Op> ops = result.flag(0) ? then : otherwise;
        if (result.get(1) == null || result.number(1) >= ops.size()) {
            return error;
        }
        Op op = ops.get((int) result.number(1));
        String detail = "operation " + result.number(1) + " (" + op + ") " + result.text(3);
        return ErrorCode.fromWire(response.code(), detail.strip())
                .at(response.revision())
                .in(op);
    }
}
