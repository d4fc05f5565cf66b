package shop;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Configuration: `synod put -p /config/shop/greeting/text Welcome` changes the response of all instances. */
@RefreshScope
@RestController
class Greeting {
    @Value("${greeting.text:Hello}")
    private String text;

    @GetMapping("/greeting")
    public String greet() {
        return text;
    }
}
