package synod.junit;

import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import synod.SynodClient;

/**
 * Resolves parameters of the types {@link SynodMember} and {@link SynodClient}. Each test has a member of its own, unless
 * a BeforeAll method has asked for one, which its whole class then shares. The log of the member is printed if a test fails.
 */
public final class SynodExtension implements ParameterResolver, AfterEachCallback {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(SynodExtension.class);

    /** JUnit before 5.13 closes only its own interface, and later versions prefer AutoCloseable. */
    @SuppressWarnings("deprecation")
    private record Resource(SynodMember member) implements AutoCloseable, ExtensionContext.Store.CloseableResource {
        @Override
        public void close() {
            member.close();
        }
    }

    /** JUnit calls this for ExtendWith. */
    public SynodExtension() {}

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return type == SynodMember.class || type == SynodClient.class;
    }

    @Override
    @SuppressWarnings("deprecation") // Spring Boot 3.5 imposes JUnit 5, which has no computeIfAbsent
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        SynodMember member = context.getStore(NAMESPACE)
                .getOrComputeIfAbsent(Resource.class, key -> new Resource(SynodMember.start()), Resource.class)
                .member();
        return parameter.getParameter().getType() == SynodMember.class ? member : member.client();
    }

    @Override
    public void afterEach(ExtensionContext context) {
        if (context.getExecutionException().isPresent()
                && context.getStore(NAMESPACE).get(Resource.class) instanceof Resource resource) {
            System.err.println("the log of synodd:\n" + resource.member().log());
        }
    }
}
