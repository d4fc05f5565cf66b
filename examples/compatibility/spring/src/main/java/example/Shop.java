package example;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.web.client.RestClient;

/** A Spring Cloud Consul application that registers itself, calls its own service and follows its configuration. */
@SpringBootApplication
public class Shop {
    public static void main(String[] arguments) {
        SpringApplication.run(Shop.class, arguments);
    }

    /** Clients from this builder resolve a URL's host as a service name. */
    @Bean
    @LoadBalanced
    RestClient.Builder balancedClients() {
        return RestClient.builder();
    }
}
