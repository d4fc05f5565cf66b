package synod;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

class ClockTest {
    private long monotonic;
    private long wall;
    private long suspended;
    /** How long the thread is paused around each of its next readings of the wall clock. */
    private final Queue<Long> pauses = new ArrayDeque<>();

    private long readWall() {
        long pause = pauses.isEmpty() ? 0 : pauses.remove();
        monotonic += pause;
        wall += pause;
        return wall - pause / 2;
    }

    @Test
    void withoutAnUptimeEachJumpForwardCounts() {
        Clock clock = new Clock(() -> monotonic, this::readWall, () -> -1);
        wall += 60 * SECOND;
        assertEquals(60 * SECOND, clock.read());
        wall -= 3600 * SECOND;
        assertEquals(60 * SECOND, clock.read());
        wall += SECOND;
        assertEquals(61 * SECOND, clock.read());
    }

    @Test
    void theUptimeTellsASuspensionFromSettingTheTime() {
        Clock clock = new Clock(() -> monotonic, this::readWall, () -> 7 * SECOND + monotonic + suspended);
        wall += 3600 * SECOND;
        assertEquals(0, clock.read(), 20.0 * MILLISECOND);
        suspended += 60 * SECOND;
        wall += 60 * SECOND;
        assertEquals(60 * SECOND, clock.read(), 20.0 * MILLISECOND);
    }

    @Test
    void aPauseBetweenReadingTheTwoClocksCountsOnce() {
        Clock clock = new Clock(() -> monotonic, this::readWall, () -> -1);
        pauses.addAll(List.of(4 * SECOND, 2 * SECOND));
        assertEquals(6 * SECOND, clock.read());
    }

    @Test
    void aPauseBeforeReadingTheUptimeIsNoSuspension() {
        Queue<Long> delays = new ArrayDeque<>(List.of(0L, 4 * SECOND));
        Clock clock = new Clock(() -> monotonic, this::readWall, () -> {
            monotonic += delays.isEmpty() ? 0 : delays.remove();
            return monotonic;
        });
        wall += 3600 * SECOND;
        assertEquals(4 * SECOND, clock.read(), 20.0 * MILLISECOND);
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void linuxHasAnUptime() {
        assertTrue(Clock.readUptime() > 0);
    }
}
