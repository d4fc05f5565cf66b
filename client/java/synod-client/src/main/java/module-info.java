/** The client of Synod. It starts with {@link synod.SynodClient}. */
@SuppressWarnings("requires-automatic") // msgpack-core has no module descriptor
module synod {
    requires com.dynatrace.hash4j;
    requires msgpack.core;
    requires org.pcollections;
    requires tools.jackson.core;
    requires transitive java.net.http;

    exports synod;
}
