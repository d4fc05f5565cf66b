package synod.spring;

import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigureOrder;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.cloud.client.serviceregistry.Registration;
import org.springframework.context.annotation.Bean;
import org.springframework.core.Ordered;

/** Comes last, because Spring Cloud allows only one Registration bean, and another registry's starter may have one. */
@AutoConfiguration(after = SynodAutoConfiguration.class)
@AutoConfigureOrder(Ordered.LOWEST_PRECEDENCE)
public class SynodRegistrationAutoConfiguration {
    SynodRegistrationAutoConfiguration() {}

    @Bean
    @ConditionalOnBean(Registrar.class)
    @ConditionalOnMissingBean(Registration.class)
    OwnInstance synodRegistration(Registrar registrar) {
        return registrar.instance();
    }
}
