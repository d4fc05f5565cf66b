package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import synod.Candidate;
import synod.SynodClient;

/** An election: one instance works until it stops or is cut off, and then another takes over. */
@Configuration
class Mailer {
    /** Spring closes the candidate, which ends its term. */
    @Bean
    Candidate mailCandidate(SynodClient client) {
        byte[] name = ("process " + ProcessHandle.current().pid()).getBytes(UTF_8);
        return client.lead("/example/mail/leader", name, term -> {
            System.out.println("elected with token " + term.token());
            while (term.isHeld()) {
                client.put("/example/mail/sender", name, term.guard()); // fails once the term has ended
                Thread.sleep(1000); // interrupted when the term ends
            }
        });
    }
}
