package synod;

/**
 * The work of {@link SynodClient#withLock}.
 *
 * @param <T> its result
 * @param <E> the checked exception that it throws, if any
 */
@FunctionalInterface
public interface LockedWork<T, E extends Exception> {
    /** Runs on the caller's thread, which is interrupted if the lock is lost or the client is closed. */
    T run(Lock lock) throws E;
}
