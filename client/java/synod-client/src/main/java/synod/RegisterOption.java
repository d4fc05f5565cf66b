package synod;

/** Modifies {@link SynodClient#register}. A {@link Check} is one. */
public sealed class RegisterOption permits Check {
    private static final RegisterOption IN_BACKGROUND = new RegisterOption();
    private static final RegisterOption WITHOUT_STANDBY = new RegisterOption();
    private static final RegisterOption SHARED = new RegisterOption();

    RegisterOption() {}

    /** Returns without waiting for the ensemble. {@link Registration#state} reports what happens next. */
    public static RegisterOption inBackground() {
        return IN_BACKGROUND;
    }

    /**
     * Declares this process one of several workers that share a port. While one of them is usable, the instance stays in
     * service: a worker that is starting or fails its checks leaves the record to the others.
     */
    public static RegisterOption shared() {
        return SHARED;
    }

    /**
     * Ends the registration with TAKEN_OVER even if its successor has the same address and port. It suits a server that
     * exits once a new copy shares its listening socket.
     */
    public static RegisterOption withoutStandby() {
        return WITHOUT_STANDBY;
    }
}
