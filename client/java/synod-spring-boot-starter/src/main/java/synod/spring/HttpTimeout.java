package synod.spring;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.http.HttpClient;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpMethod;
import org.springframework.http.HttpStatusCode;
import org.springframework.http.client.ClientHttpRequestFactory;
import org.springframework.http.client.ClientHttpResponse;
import org.springframework.http.client.InterceptingClientHttpRequestFactory;
import org.springframework.http.client.JdkClientHttpRequestFactory;
import org.springframework.util.Assert;
import org.springframework.web.client.RestClient;
import org.springframework.web.client.RestTemplate;

/**
 * Applies synod.http.timeout to the blocking clients that are {@link LoadBalanced}, so that an attempt fails, and can be
 * retried, if its instance hangs or dies before the end of the response. Boot's own timeouts do not reach those clients.
 */
final class HttpTimeout implements BeanPostProcessor {
    static final String PROPERTY = "synod.http.timeout";

    private final ConfigurableListableBeanFactory beans;
    private final ClientHttpRequestFactory requests;

    HttpTimeout(Duration timeout, ConfigurableListableBeanFactory beans) {
        Assert.state(timeout.toMillis() > 0, PROPERTY + " must be positive, as in 5s");
        this.beans = beans;
        // Like RestTemplate's default factory, only a GET follows redirects.
        ClientHttpRequestFactory following = limited(timeout, HttpClient.Redirect.NORMAL);
        ClientHttpRequestFactory direct = limited(timeout, HttpClient.Redirect.NEVER);
        requests = new InterceptingClientHttpRequestFactory(
                (uri, method) -> (HttpMethod.GET.equals(method) ? following : direct).createRequest(uri, method),
                List.of((request, body, execution) -> receiveAll(execution.execute(request, body), timeout)));
    }

    private static ClientHttpRequestFactory limited(Duration timeout, HttpClient.Redirect redirects) {
        JdkClientHttpRequestFactory factory = new JdkClientHttpRequestFactory(HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1) // some servers refuse "Upgrade: h2c", or drop the request's body
                .followRedirects(redirects)
                .connectTimeout(timeout)
                .build());
        factory.setReadTimeout(timeout);
        return factory;
    }

    /** Spring's read timeout does not cover the body in Boot 3.2. */
    private static ClientHttpResponse receiveAll(ClientHttpResponse response, Duration timeout) throws IOException {
        CompletableFuture<Void> reading = new CompletableFuture<>();
        try (response) {
            InputStream body = response.getBody();
            reading.orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS).exceptionally(late -> abort(body));
            return new Received(response, new ByteArrayInputStream(body.readAllBytes()));
        } catch (IOException e) {
            throw reading.isDone() ? new HttpTimeoutException("the response's body took longer than " + PROPERTY) : e;
        } finally {
            reading.complete(null);
        }
    }

    private static Void abort(InputStream body) {
        try {
            body.close();
            return null;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    @SuppressWarnings("removal") // applications still use RestTemplate
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof RestClient.Builder builder && isBalanced(name)) {
            builder.requestFactory(requests);
        } else if (bean instanceof RestTemplate template && isBalanced(name)) {
            template.setRequestFactory(requests);
        }
        return bean;
    }

    private boolean isBalanced(String name) {
        return beans.containsBean(name) && beans.findAnnotationOnBean(name, LoadBalanced.class) != null;
    }

    private record Received(ClientHttpResponse head, InputStream body) implements ClientHttpResponse {
        @Override
        public HttpStatusCode getStatusCode() throws IOException {
            return head.getStatusCode();
        }

        @Override
        public String getStatusText() throws IOException {
            return head.getStatusText();
        }

        @Override
        public HttpHeaders getHeaders() {
            return head.getHeaders();
        }

        @Override
        public InputStream getBody() {
            return body;
        }

        @Override
        public void close() {}
    }
}
