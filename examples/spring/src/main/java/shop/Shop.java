package shop;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.event.InstanceRegisteredEvent;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.client.serviceregistry.Registration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.web.client.RestClient;

/** The starter registers this application as "shop", and drains it at Ctrl-C. Run it with `make example-spring`. */
@SpringBootApplication
public class Shop {
    public static void main(String[] arguments) {
        SpringApplication.run(Shop.class, arguments);
    }

    @Bean
    @LoadBalanced
    RestClient.Builder services() {
        return RestClient.builder();
    }

    @EventListener
    void announce(InstanceRegisteredEvent<?> event) {
        if (event.getConfig() instanceof Registration) {
            System.out.println("registered " + ((Registration) event.getConfig()).getUri());
        }
    }
}
