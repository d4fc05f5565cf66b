package shop;

import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** Lookup: each request goes to a usable instance of the service "web". */
@RestController
class Items {
    private final RestClient web;

    Items(RestClient.Builder services) {
        web = services.clone().baseUrl("http://web").build();
    }

    @GetMapping("/items")
    String items() {
        return web.get().uri("/items").retrieve().body(String.class);
    }
}
