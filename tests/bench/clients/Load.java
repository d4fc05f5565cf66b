import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.KeeperException;
import synod.Config;
import synod.SynodClient;

/** The load of tests/bench/java.sh. See turns.sh for its input and output. */
public final class Load {
  private static final byte[] VALUE = new byte[256];
  private static final byte[] LARGE = new byte[300_000];
  private static final int KEYS = 1024;
  private static final int IN_FLIGHT = 64;
  private static final int CONTENDERS = 8;

  private final LongAdder completed = new LongAdder();
  private volatile boolean isOver;

  private interface Client extends AutoCloseable {
    void create(String path, byte[] value) throws Exception;

    byte[] read(String path) throws Exception;

    /** Calls done after a success. A failure ends the program. */
    void write(String path, Runnable done) throws Exception;

    AutoCloseable lock() throws Exception;
  }

  private record Synod(SynodClient client) implements Client {
    public void create(String path, byte[] value) {
      client.put(path, value);
    }

    public byte[] read(String path) {
      return client.get(path).data();
    }

    public void write(String path, Runnable done) {
      client.putAsync(path, VALUE).whenComplete((result, error) -> finish(error, done));
    }

    public AutoCloseable lock() throws Exception {
      return client.lock("/lock");
    }

    public void close() {
      client.close();
    }
  }

  private record Curator(CuratorFramework client, InterProcessMutex mutex) implements Client {
    public void create(String path, byte[] value) throws Exception {
      client.create().orSetData().forPath(path, value);
    }

    public byte[] read(String path) throws Exception {
      return client.getData().forPath(path);
    }

    public void write(String path, Runnable done) throws Exception {
      client
          .setData()
          .inBackground(
              (source, event) -> {
                var code = KeeperException.Code.get(event.getResultCode());
                finish(code == KeeperException.Code.OK ? null : KeeperException.create(code), done);
              })
          .forPath(path, VALUE);
    }

    public AutoCloseable lock() throws Exception {
      mutex.acquire();
      return mutex::release;
    }

    public void close() {
      client.close();
    }
  }

  private static void finish(Throwable error, Runnable done) {
    if (error != null) {
      error.printStackTrace();
      System.exit(1);
    }
    done.run();
  }

  private static Client connect(String library, String endpoints) throws Exception {
    if (library.equals("synod")) {
      return new Synod(SynodClient.connect(Config.defaults().withEndpoints(endpoints)));
    }
    var client = CuratorFrameworkFactory.builder().connectString(endpoints).retryPolicy(new RetryOneTime(100));
    // Otherwise Curator would replace the given endpoints with all members.
    CuratorFramework curator = client.ensembleTracker(false).build();
    curator.start();
    curator.blockUntilConnected();
    return new Curator(curator, new InterProcessMutex(curator, "/lock"));
  }

  private interface Loop {
    void run() throws Exception;
  }

  private Loop writes(Client client) throws Exception {
    String[] paths = new String[KEYS];
    for (int i = 0; i < KEYS; i++) {
      paths[i] = "/key-" + i;
      client.create(paths[i], VALUE);
    }
    Semaphore slots = new Semaphore(IN_FLIGHT);
    Runnable done =
        () -> {
          completed.increment();
          slots.release();
        };
    return () -> {
      for (int i = 0; !isOver; i++) {
        slots.acquire();
        client.write(paths[i % KEYS], done);
      }
      slots.acquire(IN_FLIGHT);
    };
  }

  private Loop reads(Client client) throws Exception {
    client.create("/large", LARGE);
    return () -> {
      while (!isOver) {
        completed.add(client.read("/large").length / LARGE.length);
      }
    };
  }

  /** Counts only the grants that go to another client. */
  private Loop locks(Client client, int number, AtomicInteger holder) {
    return () -> {
      while (!isOver) {
        AutoCloseable lock = client.lock();
        if (holder.getAndSet(number) != number) {
          completed.increment();
        }
        lock.close();
      }
    };
  }

  private static Duration cpuTime() {
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow();
  }

  private String measure(long seconds) throws InterruptedException {
    Thread.sleep(1000);
    long began = System.nanoTime();
    long before = completed.sum();
    Duration cpu = cpuTime();
    Thread.sleep(seconds * 1000);
    double count = completed.sum() - before;
    double rate = count * 1e9 / (System.nanoTime() - began);
    return Math.round(rate) + " " + Math.round(cpuTime().minus(cpu).toNanos() / 100.0 / count) / 10.0;
  }

  private String turn(String library, String endpoints, String workload, long seconds) throws Exception {
    List<Client> clients = new ArrayList<>();
    List<Thread> threads = new ArrayList<>();
    AtomicInteger holder = new AtomicInteger();
    for (int i = 0; i < (workload.equals("locks") ? CONTENDERS : 1); i++) {
      clients.add(connect(library, endpoints));
      Loop loop =
          switch (workload) {
            case "writes" -> writes(clients.get(i));
            case "reads" -> reads(clients.get(i));
            default -> locks(clients.get(i), i, holder);
          };
      threads.add(
          new Thread(
              () -> {
                try {
                  loop.run();
                } catch (Exception error) {
                  finish(error, () -> {});
                }
              }));
    }
    threads.forEach(Thread::start);
    String result = measure(seconds);
    isOver = true;
    for (int i = 0; i < threads.size(); i++) {
      threads.get(i).join();
      clients.get(i).close();
    }
    return result;
  }

  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split(" ");
      System.out.println(new Load().turn(words[0], words[1], words[2], Long.parseLong(words[3])));
    }
  }
}
