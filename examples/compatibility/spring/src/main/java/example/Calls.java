package example;

import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** Calls the service. Within Greetings, a call to the same instance would deadlock with a refresh. */
@RestController
class Calls {
    private final RestClient shops;

    Calls(RestClient.Builder balancedClients) {
        this.shops = balancedClients.clone().baseUrl("http://shop").build();
    }

    /** Returns the greeting of one of the healthy instances. */
    @GetMapping("/call")
    String call() {
        return shops.get().uri("/greeting").retrieve().body(String.class);
    }
}
