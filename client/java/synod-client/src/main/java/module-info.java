/** The client of Synod. It starts with {@link synod.SynodClient}. */
@SuppressWarnings("requires-automatic") // msgpack-core has no module descriptor
module synod {
    requires com.dynatrace.hash4j;
    requires com.fasterxml.jackson.core;
    requires msgpack.core;
    requires org.pcollections;
    requires transitive java.net.http;

    exports synod;
}
