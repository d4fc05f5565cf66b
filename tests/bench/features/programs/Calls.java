import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import synod.*;

/** The jobs of areas/native_clients.py in Java. See Program in harness.py. */
public final class Calls {
    private static final byte[] VALUE = "x".repeat(100).getBytes(UTF_8);

    private interface Operation {
        void run() throws Exception;
    }

    private final SynodClient client = SynodClient.connect(Config.defaults().withRequestTimeout(Duration.ofMinutes(2)));
    private final int size;
    private final String path;
    private List<SynodClient> others = List.of();
    private int count;

    private Calls(int size, String path) {
        this.size = size;
        this.path = path;
    }

    private String child(int i) {
        return path + "/" + i;
    }

    private <T> List<T> each(IntFunction<T> create) {
        return IntStream.range(0, size).mapToObj(create).toList();
    }

    private Operation together(IntFunction<CompletableFuture<?>> start) {
        return () -> each(start).forEach(CompletableFuture::join);
    }

    private Operation transaction(IntFunction<Op> create) {
        return () -> client.txn(Txn.when().then(each(create).toArray(Op[]::new)));
    }

    private Operation nodeJob(String name) {
        byte[] large = "x".repeat(size).getBytes(UTF_8);
        return switch (name) {
            case "get-a-value" -> () -> client.get(path);
            case "put-a-value" -> () -> client.put(path, large);
            case "stat-a-value" -> () -> client.get(path, ReadOption.withoutData());
            case "connect-and-close" -> () -> {
                try (SynodClient other = SynodClient.connect()) {
                    other.session();
                }
            };
            case "get-among-siblings" -> () -> client.get(child(0));
            case "create-and-delete" ->
                () -> client.delete(client.create(path + "/new-", VALUE, WriteOption.sequential()).path());
            case "create-and-delete-parents" -> () -> {
                client.create(path + "/d".repeat(size), VALUE, WriteOption.parents());
                client.delete(path + "/d", WriteOption.recursive());
            };
            case "list-with-data" -> () -> client.list(path);
            case "list-without-data" -> () -> client.list(path, ReadOption.withoutData());
            case "put-in-a-transaction" -> transaction(i -> Op.put(child(i), VALUE));
            case "get-in-a-transaction" -> transaction(i -> Op.get(child(i)));
            case "put-concurrently" -> together(i -> client.putAsync(child(i), VALUE));
            case "get-concurrently" -> together(i -> client.getAsync(child(i)));
            default -> watchJob(name, large);
        };
    }

    private Operation putAndSee(byte[] data) {
        Watch watch = client.watch(path, WatchOption.subtree());
        return () -> {
            client.put(path + "/new", data);
            watch.next();
        };
    }

    private Operation watchJob(String name, byte[] large) {
        if (name.equals("watch-beside-watches")) {
            each(i -> client.watch(child(i)));
        }
        TreeCache cache = name.endsWith("cache") && !name.startsWith("load") ? client.cache(path) : null;
        return switch (name) {
            case "watch-the-state" -> () -> {
                try (Watch watch = client.watch(path, WatchOption.subtree(), WatchOption.initialState())) {
                    watch.next();
                }
            };
            case "watch-a-change", "watch-beside-watches" -> putAndSee(VALUE);
            case "watch-a-large-change" -> putAndSee(large);
            case "load-a-cache", "load-a-large-cache" -> () -> client.cache(path).close();
            case "get-from-a-cache" -> () -> cache.snapshot().get(child(0));
            case "list-from-a-cache", "list-ten-of-a-large-cache" -> () -> cache.snapshot().children(path);
            case "change-a-large-cache" -> () -> {
                CompletableFuture<Void> changed = cache.whenChanged();
                client.put(path + "/5/5", VALUE);
                changed.join();
            };
            default -> queueJob(name, large);
        };
    }

    private Operation putAndClaim(byte[] data) {
        return () -> {
            client.queue(path).put(data);
            client.queue(path).claim().ack();
        };
    }

    /** Works on the queue with another client, until that is closed. */
    private SynodClient consume(Semaphore done) {
        SynodClient other = SynodClient.connect();
        other.session();
        Thread.startVirtualThread(() -> {
            try {
                while (true) {
                    other.queue(path).claim().ack();
                    done.release();
                }
            } catch (SynodException closed) {
                return;
            }
        });
        return other;
    }

    private Operation queueJob(String name, byte[] large) {
        return switch (name) {
            case "add-to-a-counter" -> () -> client.counter(path).add(1);
            case "put-and-take-an-item" -> () -> {
                client.queue(path).put(VALUE);
                client.queue(path).take();
            };
            case "put-and-claim-an-item" -> putAndClaim(VALUE);
            case "claim-a-large-item" -> putAndClaim(large);
            case "wait-to-claim-from-an-empty-queue" -> {
                Semaphore done = new Semaphore(0);
                others = each(_ -> consume(done));
                yield () -> {
                    client.queue(path).put("item".getBytes(UTF_8));
                    done.acquire();
                };
            }
            default -> lockJob(name, path + "/lock");
        };
    }

    private Operation besideLocks(Operation operation) {
        each(i -> client.lock(child(i)));
        return operation;
    }

    private Operation lockJob(String name, String lock) {
        return switch (name) {
            case "grant-and-revoke-a-lease" -> {
                each(i -> client.grantLease(Duration.ofMinutes(10)));
                yield () -> client.grantLease(Duration.ofMinutes(1)).close();
            }
            case "lock-and-release" -> besideLocks(() -> client.lock(lock).close());
            case "lead-and-proclaim" -> besideLocks(() -> {
                try (Term term = client.campaign(lock, VALUE)) {
                    term.proclaim(VALUE);
                }
            });
            case "serve-a-term" -> besideLocks(() -> client.lead(lock, VALUE, term -> {}).await());
            case "pass-a-lock-through-all" ->
                together(i -> client.withLockAsync(lock, held -> CompletableFuture.completedFuture(i)));
            case "find-the-leader" -> () -> client.leader(lock);
            case "observe-the-leader" -> () -> {
                try (LeaderWatch watch = client.watchLeader(lock)) {
                    watch.next();
                }
            };
            case "proclaim-to-an-observer" -> {
                Term term = client.campaign(lock, VALUE);
                LeaderWatch watch = client.watchLeader(lock);
                watch.next();
                yield () -> {
                    term.proclaim(Integer.toString(count++).getBytes(UTF_8));
                    watch.next();
                };
            }
            default -> discoveryJob(name);
        };
    }

    private Registration register(int i) {
        return client.register("web", Instance.onPort(1 + i).withAddress("10.0.0.2"));
    }

    private Resolver resolve() {
        return client.resolve("web", ResolverOption.preferZone("near"));
    }

    private Operation discoveryJob(String name) {
        return switch (name) {
            case "register-and-deregister" -> () -> register(0).close();
            case "update-a-registration" -> {
                Registration first = each(this::register).get(0);
                yield () -> first.update(instance -> instance.withWeight(instance.weight() ^ 1));
            }
            case "list-services" -> client::services;
            case "load-a-resolver" -> () -> resolve().close();
            default -> resolverJob(name, resolve());
        };
    }

    private static void failToConnect(Resolver resolver) {
        try {
            resolver.connect().close();
        } catch (IOException expected) {
            return;
        }
        throw new IllegalStateException("an instance has accepted the connection");
    }

    private Operation resolverJob(String name, Resolver resolver) {
        return switch (name) {
            case "change-an-instance-and-pick" -> () -> {
                CompletableFuture<Void> changed = resolver.whenChanged();
                client.put("/services/web/5", "{\"address\":\"10.0.0.2\",\"port\":80}".getBytes(UTF_8));
                changed.join();
                resolver.pick();
            };
            case "list-instances" -> resolver::instances;
            case "pick-by-weighted" -> resolver::pick;
            case "request-through-a-resolver" -> {
                HttpClient web = resolver.httpClient();
                HttpRequest request = HttpRequest.newBuilder(URI.create("http://web/livez")).build();
                yield () -> web.send(request, HttpResponse.BodyHandlers.ofString());
            }
            case "connect-to-a-failed-zone" -> () -> failToConnect(resolver);
            case "pick-in-a-failed-zone" -> {
                IntStream.range(0, 8).forEach(i -> failToConnect(resolver)); // the pause then lasts for ten seconds
                yield resolver::pick;
            }
            default -> throw new IllegalArgumentException("no job " + name);
        };
    }

    public static void main(String[] arguments) throws Exception {
        Calls job = null;
        Operation operation = null;
        for (Scanner lines = new Scanner(System.in, UTF_8); lines.hasNextLine(); System.out.println("ok")) {
            String[] words = lines.nextLine().split(" ");
            if (words[0].equals("prepare")) {
                job = new Calls(Integer.parseInt(words[2]), words[3]);
                operation = job.nodeJob(words[1]);
            } else if (words[0].equals("run")) {
                for (int left = Integer.parseInt(words[1]); left > 0; left--) {
                    operation.run();
                }
            } else {
                job.others.forEach(SynodClient::close);
                job.client.close();
            }
        }
    }
}
