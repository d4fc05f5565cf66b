package synod;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Support.until;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import synod.junit.SynodExtension;
import synod.junit.SynodMember;

/** Registrations with the option shared. */
@ExtendWith({SynodExtension.class, OnVirtualThread.class})
@Timeout(60)
class WorkersTest {
    private static final Instance INSTANCE = Instance.onPort(80).withId("a");

    private static Registration join(SynodMember member, Health health) {
        return member.client().register("web", INSTANCE.withHealth(health), RegisterOption.shared());
    }

    @Test
    void theInstanceIsUsableUntilItsLastWorkerDrains(SynodMember member, SynodClient client) {
        Registration first = join(member, Health.PASSING);
        Watch watch = client.watch("/services/web/a");
        Registration second = join(member, Health.STARTING);
        assertEquals(Registration.State.STANDBY, second.state());
        second.update(instance -> instance.withHealth(Health.PASSING));
        Registration standby = join(member, Health.STARTING);
        standby.drain();
        standby.close();
        until(() -> first.state() == Registration.State.STANDBY);

        second.drain();
        until(() -> first.state() == Registration.State.REGISTERED);
        second.close();
        long usableUntil = client.get("/services/web/a").stat().modified();
        for (long revision = 0; revision < usableUntil; ) {
            Event event = watch.next();
            event.changes()
                    .forEach(change ->
                            assertTrue(InstanceRecord.decode("a", change.data()).takesTraffic(), change::toString));
            revision = event.revision();
        }
        first.drain();
        assertEquals(List.of(), client.resolve("web").instances());
    }

    @Test
    void aHealthyWorkerReplacesOneThatFails(SynodMember member) {
        Registration first = join(member, Health.PASSING);
        Registration second = join(member, Health.PASSING);
        second.update(instance -> instance.withHealth(Health.CRITICAL));
        until(() -> first.state() == Registration.State.REGISTERED && second.state() == Registration.State.STANDBY);
    }
}
