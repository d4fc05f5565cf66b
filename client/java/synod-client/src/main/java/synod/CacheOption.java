package synod;

/** Modifies {@link SynodClient#cache}. */
public final class CacheOption {
    private static final CacheOption IN_BACKGROUND = new CacheOption();

    private CacheOption() {}

    /** Returns without waiting for the ensemble. {@link TreeCache#problem} reports what happens next. */
    public static CacheOption inBackground() {
        return IN_BACKGROUND;
    }
}
