package synod;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/** An immutable operation of a {@link Txn}. It has its own copy of the data. */
public final class Op {
    final int number;
    final String name;
    private final String path;
    private byte[] body;
    /** Why it cannot be sent, or null. The call that uses it reports that. */
    private SynodException invalid;

    private Op(int number, String name, String path, byte[] data, WriteOption[] options) {
        this.number = number;
        this.name = name;
        this.path = path;
        try {
            body = encode(data, options);
        } catch (SynodException e) {
            invalid = e.in(this);
        }
    }

    /** Creates an operation whose body is encoded. */
    Op(int number, String name, String path, byte[] body) {
        this.number = number;
        this.name = name;
        this.path = path;
        this.body = body;
    }

    private byte[] encode(byte[] data, WriteOption[] options) {
        int flags = 0;
        List<Wire.Packed> conditions = new ArrayList<>();
        List<Long> lifetime = List.of();
        for (WriteOption option : options) {
            flags |= option.flag;
            if (option instanceof Condition condition) {
                conditions.add(condition.encode());
            } else if (!option.lifetime.isEmpty()) {
                if (!lifetime.isEmpty() || number != Wire.CREATE && number != Wire.PUT) {
                    throw ErrorCode.BAD_ARGUMENT.error("a node has one lifetime, and only create and put set it");
                }
                lifetime = option.lifetime;
            }
        }
        List<Object> fields = new ArrayList<>(Arrays.asList(Text.checkPath(path), flags, data, conditions));
        fields.addAll(lifetime);
        return Wire.encode(fields.toArray());
    }

    /** Reads a node. A missing node fails the transaction. */
    public static Op get(String path) {
        return new Op(Wire.GET, "get", path, null, new WriteOption[0]);
    }

    /** Fails the transaction unless the conditions hold after the earlier operations. */
    public static Op check(String path, Condition... conditions) {
        return new Op(Wire.CHECK, "check", path, null, conditions);
    }

    /** Returns the operation of {@link SynodClient#create}. */
    public static Op create(String path, byte[] data, WriteOption... options) {
        return new Op(Wire.CREATE, "create", path, data, options);
    }

    /** Returns the operation of {@link SynodClient#set}. */
    public static Op set(String path, byte[] data, WriteOption... options) {
        return new Op(Wire.SET, "set", path, data, options);
    }

    /** Returns the operation of {@link SynodClient#put}. */
    public static Op put(String path, byte[] data, WriteOption... options) {
        return new Op(Wire.PUT, "put", path, data, options);
    }

    /** Returns the operation of {@link SynodClient#delete}. */
    public static Op delete(String path, WriteOption... options) {
        return new Op(Wire.DELETE, "delete", path, null, options);
    }

    /** Returns the path of the node that it changes. */
    public String path() {
        return path;
    }

    @Override
    public String toString() {
        return name + " " + path;
    }

    byte[] body() {
        SynodException.throwIfAny(invalid);
        return body;
    }

    /** Executes it alone, in this session or in any if that is null. */
    Step<Result> execute(Scope scope, SessionState session) {
        return scope.send(Call.write(number, body(), session))
                .map(response -> response.decodeWritten(result -> decode(response.revision(), result)));
    }

    Result decode(long revision, Fields result) {
        return switch (number) {
            case Wire.GET, Wire.CHECK -> new Result(revision, path, 0, 0, node(revision, result));
            case Wire.DELETE -> new Result(revision, path, 0, result.number(0), node(revision, result.array(1)));
            default ->
                new Result(
                        revision,
                        Text.orElse(result.text(1), path),
                        result.number(0),
                        0,
                        node(revision, result.array(3)));
        };
    }

    private Optional<Node> node(long revision, Fields fields) {
        return fields.size() == 0 ? Optional.empty() : Optional.of(Node.decode(path, revision, fields, 0));
    }
}
