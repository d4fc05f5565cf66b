package synod;

import java.util.ArrayList;
import java.util.List;

/** The steps of get and list. */
final class Reads {
    private final Core core;
    private final Scope scope;
    private final ReadOption.Values options;

    Reads(Core core, Scope scope, ReadOption... options) {
        this.core = core;
        this.scope = scope;
        this.options = new ReadOption.Values(options);
    }

    private Step<Response> send(int op, int consistency, long revision, byte[] body) {
        Call call = new Call(op, body);
        call.a = consistency;
        call.b = consistency == Wire.AT_LEAST ? Math.max(revision, core.revision) : 0;
        call.isLinearizable = consistency == Wire.LINEARIZABLE;
        return scope.send(call);
    }

    Step<Node> get(String path) {
        return send(
                        options.hasData ? Wire.GET : Wire.STAT,
                        options.consistency,
                        options.revision,
                        Wire.encode(Text.checkPath(path)))
                .map(response -> new Node(
                        path,
                        options.hasData ? response.result().bytes(1) : null,
                        response.revision(),
                        Stat.decode(response.result().array(0))));
    }

    /** Reads a node's data, whatever the options say about data. */
    Step<byte[]> data(String path) {
        options.hasData = true;
        return get(path).map(Node::data);
    }

    Step<Listing> list(String path) {
        List<Node> children = new ArrayList<>();
        return Step.repeat(() -> addPage(path, children));
    }

    /** Leaves out the children of /services that are no services, such as the parent of the hosts' records. */
    Step<List<String>> services() {
        options.hasData = false;
        return list("/services")
                .map(listing -> listing.children().stream()
                        .map(Node::name)
                        .filter(Text::isName)
                        .toList())
                .recover(missing -> Step.of(List.of()), ErrorCode.NOT_FOUND);
    }

    /** Results in null while there are more pages. */
    private Step<Listing> addPage(String path, List<Node> children) {
        Node last = children.isEmpty() ? null : children.get(children.size() - 1);
        int flags = Wire.WITH_STAT | (options.hasData ? Wire.WITH_DATA : 0);
        byte[] body = Wire.encode(
                Text.checkPath(path),
                flags,
                null,
                List.of(),
                last == null ? null : last.name(),
                0,
                last == null ? 0 : last.revision());
        return send(Wire.LIST, last == null ? options.consistency : Wire.AT_LEAST, options.revision, body)
                .handle((response, error) -> {
                    if (last != null
                            && SynodException.has(error, ErrorCode.CONFLICT)) { // the member has dropped that revision
                        children.clear();
                        return Step.of(null);
                    }
                    SynodException.throwIfAny(error);
                    long revision = last == null ? response.revision() : last.revision();
                    String prefix = path.equals("/") ? path : path + "/";
                    children.addAll(response.result()
                            .array(1)
                            .map(child -> Node.decode(prefix + child.text(0), revision, child, 1)));
                    return Step.of(response.result().flag(2) ? null : new Listing(revision, List.copyOf(children)));
                });
    }
}
