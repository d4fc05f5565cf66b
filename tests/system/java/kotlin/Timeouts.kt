// Coroutines share a lock, and time out before, at and after the grant. report() is the example in docs/using/java.md.

import java.time.Duration
import java.util.concurrent.CompletableFuture
import java.util.concurrent.atomic.AtomicInteger
import kotlinx.coroutines.*
import kotlinx.coroutines.future.*
import synod.*

const val PATH = "/locks/report"
const val ROUNDS = 100
val FREE_SOON: LockOption = LockOption.timeout(Duration.ofMinutes(1))

typealias Form = (SynodClient, (Lock) -> CompletableFuture<Unit>) -> CompletableFuture<Unit>

val FORMS = mapOf<String, Form>(
    "withLockAsync" to { client, work -> client.withLockAsync(PATH, work) },
    "tryWithLockAsync" to { client, work -> client.tryWithLockAsync(PATH, work) },
    "withTermAsync" to { client, work -> client.withTermAsync(PATH, null, work) },
)

/** Each coroutine adapts its timeout, so that about half of its calls time out on any machine. */
suspend fun contend(client: SynodClient, form: Form, working: AtomicInteger) {
    var limit = 10L
    repeat(ROUNDS) {
        try {
            withTimeout(limit) {
                form(client) {
                    future {
                        check(working.incrementAndGet() == 1) { "the lock has two holders" }
                        try {
                            delay(2)
                        } finally {
                            withContext(NonCancellable) { delay(1) }
                            working.decrementAndGet()
                        }
                    }
                }.await()
            }
            limit = maxOf(1, limit * 3 / 4)
        } catch (e: TimeoutCancellationException) {
            limit += 1 + limit / 4
        } catch (e: SynodException) {
            check(e.code() == ErrorCode.HELD) { e }
            delay(5)
        }
    }
}

fun main() = runBlocking {
    val (client, other) = List(2) { SynodClient.connect(Config.defaults().withSessionTimeout(Duration.ofMinutes(10))) }
    for ((name, form) in FORMS) {
        val working = AtomicInteger()
        coroutineScope { repeat(6) { launch(Dispatchers.Default) { contend(client, form, working) } } }
        other.lock(PATH, FREE_SOON).close()
        println("$name has left the lock free")
    }
    report(client)
    check(String(other.get("/report").data()) == "done")
    listOf(client, other).forEach(SynodClient::close)
}
