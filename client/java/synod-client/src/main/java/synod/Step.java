package synod;

import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The future result of an internal step. It has one continuation, which runs with the core's lock held. An exception of
 * a continuation fails the step that it returns. Application code never runs here: see {@link Operation}.
 */
final class Step<T> {
    private boolean isDone;
    private T value;
    private SynodException error;
    private BiConsumer<T, SynodException> continuation;

    static <T> Step<T> of(T value) {
        Step<T> step = new Step<>();
        step.finish(value, null);
        return step;
    }

    static <T> Step<T> failed(SynodException error) {
        Step<T> step = new Step<>();
        step.finish(null, error);
        return step;
    }

    static <T> Step<T> attempt(Supplier<Step<T>> body) {
        try {
            return body.get();
        } catch (RuntimeException e) {
            return failed(SynodException.of(e));
        }
    }

    /** Repeats the body, which must wait for something, until it fails or has a result other than null. */
    static <T> Step<T> repeat(Supplier<Step<T>> body) {
        Step<T> result = new Step<>();
        result.finishByRepeating(body);
        return result;
    }

    private void finishByRepeating(Supplier<Step<T>> body) {
        attempt(body).onDone((result, failure) -> {
            if (result == null && failure == null) {
                finishByRepeating(body);
            } else {
                finish(result, failure);
            }
        });
    }

    /** Reports the first outcome, and ignores later ones. */
    void finish(T result, SynodException failure) {
        if (!isDone) {
            isDone = true;
            value = result;
            error = failure;
            if (continuation != null) {
                continuation.accept(result, failure);
            }
        }
    }

    void onDone(BiConsumer<T, SynodException> next) {
        if (isDone) {
            next.accept(value, error);
        } else {
            continuation = next;
        }
    }

    <U> Step<U> handle(BiFunction<T, SynodException, Step<U>> next) {
        Step<U> step = new Step<>();
        onDone((result, failure) -> attempt(() -> next.apply(result, failure)).onDone(step::finish));
        return step;
    }

    <U> Step<U> then(Function<T, Step<U>> next) {
        return handle((result, failure) -> failure == null ? next.apply(result) : failed(failure));
    }

    <U> Step<U> map(Function<T, U> next) {
        return then(result -> of(next.apply(result)));
    }

    Step<Void> discard() {
        return map(result -> null);
    }

    /** Continues with another step after a failure with one of the codes. */
    Step<T> recover(Function<SynodException, Step<T>> next, ErrorCode... codes) {
        return handle((result, failure) -> failure == null
                ? of(result)
                : SynodException.has(failure, codes) ? next.apply(failure) : failed(failure));
    }

    /** Turns a failure with one of the codes into the result null. */
    Step<T> ignore(ErrorCode... codes) {
        return recover(failure -> of(null), codes);
    }

    Step<T> onFailure(Consumer<SynodException> cleanup) {
        return handle((result, failure) -> {
            if (failure == null) {
                return of(result);
            }
            cleanup.accept(failure);
            return failed(failure);
        });
    }
}
