package synod.spring;

import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.core.Ordered;
import synod.SynodClient;

/** Makes Spring close the client last. A bean such as a scheduler runs code that uses it, without depending on it. */
record ClientCloseOrder(ConfigurableApplicationContext context)
        implements ApplicationListener<ContextClosedEvent>, Ordered {
    /** Spring destroys a bean's dependents first, in the order given here, which is its usual one. */
    @Override
    public void onApplicationEvent(ContextClosedEvent event) {
        if (event.getApplicationContext() != context) {
            return;
        }
        ConfigurableListableBeanFactory beans = context.getBeanFactory();
        String[] oldestFirst = beans.getSingletonNames();
        for (String client : beans.getBeanNamesForType(SynodClient.class, false, false)) {
            for (int i = oldestFirst.length - 1; i >= 0; i--) {
                if (!(beans.getSingleton(oldestFirst[i]) instanceof SynodClient)) {
                    beans.registerDependentBean(client, oldestFirst[i]);
                }
            }
        }
    }

    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public boolean supportsAsyncExecution() {
        return false;
    }
}
