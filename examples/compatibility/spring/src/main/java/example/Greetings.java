package example;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** The instance's own greeting. Spring creates this bean again when a key below config/shop/ changes. */
@RestController
@RefreshScope
class Greetings {
    private final String greeting;

    Greetings(@Value("${greeting:hello} from ${server.port}") String greeting) {
        this.greeting = greeting;
    }

    @GetMapping("/greeting")
    String greeting() {
        return greeting + "\n";
    }
}
