import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.curator.RetryPolicy;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.BoundedExponentialBackoffRetry;

/**
 * The workloads of recipes.go, through Curator. The program stays running, so that its code stays compiled.
 *
 * <p>Each line of the input is a turn: "WORKLOAD CLIENTS SECONDS ENDPOINTS MEMBER_PID...". The answer is a line like
 * that of main.go, or "failed".
 */
public final class Recipes {
  // The losers of a conflict sleep, so that the winner runs almost undisturbed.
  private static final RetryPolicy BACKOFF = new BoundedExponentialBackoffRetry(1000, 2000, 29);

  private final String path = "/recipe" + System.nanoTime();
  private final List<CuratorFramework> clients = new ArrayList<>();
  private final AtomicLong completed = new AtomicLong();
  private final AtomicLong numbers = new AtomicLong();
  private final Set<String> queued = ConcurrentHashMap.newKeySet();
  private volatile boolean isOver;

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalStateException(problem);
    }
  }

  private Callable<Boolean> addition(CuratorFramework client) {
    RetryPolicy untilOver = (retries, millis, sleeper) -> !isOver && BACKOFF.allowRetry(retries, millis, sleeper);
    var counter = new DistributedAtomicLong(client, path, untilOver);
    return () -> counter.increment().succeeded();
  }

  private Callable<Boolean> queueItem(CuratorFramework client) {
    var queue = new SimpleDistributedQueue(client, path);
    return () -> {
      String item = String.format("%0256d", numbers.incrementAndGet());
      queued.add(item);
      queue.offer(item.getBytes(StandardCharsets.UTF_8));
      byte[] taken = null;
      while (taken == null) {
        taken = queue.poll(); // take() would also set a watch each time
      }
      require(queued.remove(new String(taken, StandardCharsets.UTF_8)), "an item was delivered twice, or never put");
      return true;
    };
  }

  private void connect(int count, String[] endpoints) throws InterruptedException {
    for (int i = 0; i < count; i++) {
      var builder = CuratorFrameworkFactory.builder().connectString(endpoints[i % endpoints.length]);
      // The tracker would replace the given endpoint with all members.
      clients.add(builder.retryPolicy(BACKOFF).ensembleTracker(false).build());
      clients.get(i).start();
    }
    for (CuratorFramework client : clients) {
      require(client.blockUntilConnected(1, TimeUnit.MINUTES), "cannot connect");
    }
  }

  private static double cpuMicros(ProcessHandle process) {
    return process.info().totalCpuDuration().orElseThrow().toNanos() / 1e3;
  }

  private double[] counters(List<ProcessHandle> members) {
    double membersCpu = members.stream().mapToDouble(Recipes::cpuMicros).sum();
    return new double[] {completed.get(), System.nanoTime() / 1e9, membersCpu, cpuMicros(ProcessHandle.current())};
  }

  private String measure(double seconds, List<ProcessHandle> members) throws InterruptedException {
    Thread.sleep(300);
    double[] before = counters(members);
    Thread.sleep((long) (seconds * 1000));
    double[] used = counters(members);
    Arrays.setAll(used, i -> used[i] - before[i]);
    require(used[0] > 0, "no operation was completed");
    return String.format(Locale.ROOT, "%.1f %.1f %.1f", used[0] / used[1], used[2] / used[0], used[3] / used[0]);
  }

  private Void repeat(Callable<Boolean> step) throws Exception {
    while (!isOver) {
      if (step.call()) {
        completed.incrementAndGet();
      }
    }
    return null;
  }

  private String turn(String[] words, ExecutorService threads) throws Exception {
    boolean isCounter = words[0].equals("counter");
    connect(Integer.parseInt(words[1]), words[3].split(","));
    List<Future<Void>> workers = new ArrayList<>();
    for (CuratorFramework client : clients) {
      workers.add(threads.submit(() -> repeat(isCounter ? addition(client) : queueItem(client))));
    }
    var members = Arrays.stream(words).skip(4).map(pid -> ProcessHandle.of(Long.parseLong(pid)).orElseThrow());
    String result = measure(Double.parseDouble(words[2]), members.toList());
    isOver = true;
    for (Future<Void> worker : workers) {
      worker.get(2, TimeUnit.MINUTES);
    }
    if (isCounter) { // a write, because a read may be stale
      var sum = new DistributedAtomicLong(clients.get(0), path, BACKOFF).add(0L);
      require(sum.succeeded() && sum.postValue() == completed.get(), "the counter differs from the additions");
    }
    return result;
  }

  private String turnOrFailure(String[] words) throws InterruptedException {
    ExecutorService threads = Executors.newCachedThreadPool();
    try {
      return turn(words, threads);
    } catch (Exception error) {
      error.printStackTrace();
      return "failed";
    } finally {
      isOver = true;
      threads.invokeAll(clients.stream().map(client -> Executors.callable(client::close)).toList());
      threads.shutdownNow();
    }
  }

  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      System.out.println(new Recipes().turnOrFailure(line.split(" +")));
    }
  }
}
