package synod.spring;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** The application of tests/system/java/spring_gateway.sh. Its class path makes it a gateway. */
@EnableAutoConfiguration
public class GatewayApplication {
    public static void main(String[] arguments) {
        SpringApplication.run(GatewayApplication.class, arguments);
    }
}
