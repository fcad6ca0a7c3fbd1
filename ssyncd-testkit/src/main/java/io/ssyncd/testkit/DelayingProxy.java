package io.ssyncd.testkit;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A TCP proxy that adds latency, for kernels without {@code netem}. It keeps reading while earlier
 * bytes wait, so only its window of {@value #WINDOW_BYTES} bytes per direction limits throughput.
 *
 * <p>The proxy connects from the client's IP address, so the target's allowlist needs no change.
 * That address must be local, as all of 127.0.0.0/8 is. If the target is down, the client sees a
 * closed connection instead of a refused one. All sockets belong to the network namespace of the
 * thread that creates the proxy. Thread-safe.
 */
public final class DelayingProxy implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DelayingProxy.class);
  private static final int WINDOW_BYTES = 32 << 20;
  private static final int READ_BYTES = 64 << 10;

  /** An empty chunk marks the end of the stream. */
  private static final class Chunk {
    final byte[] bytes;
    final long dueNanos;

    Chunk(byte[] bytes, long dueNanos) {
      this.bytes = bytes;
      this.dueNanos = dueNanos;
    }
  }

  private interface Task {
    void run() throws IOException, InterruptedException;
  }

  private final ServerSocket server;
  private final InetSocketAddress target;
  private final Set<Socket> clients = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Void> portReleased = new CompletableFuture<>();
  private volatile long oneWayNanos;

  /** Starts to forward connections, without a delay at first. */
  public DelayingProxy(InetSocketAddress listen, InetSocketAddress target) throws IOException {
    this.server = new ServerSocket(listen.getPort(), 128, listen.getAddress());
    this.target = target;
    start(this::accept, () -> portReleased.complete(null));
  }

  public InetSocketAddress address() {
    return (InetSocketAddress) server.getLocalSocketAddress();
  }

  /** Delays each direction by half of this time, also on open connections. */
  public void setRoundTrip(Duration roundTrip) {
    oneWayNanos = roundTrip.toNanos() / 2;
  }

  private void accept() throws IOException {
    while (!server.isClosed()) {
      Socket client = server.accept();
      clients.add(client);
      start(() -> serve(client), () -> clients.remove(client));
    }
  }

  private void serve(Socket client) throws IOException, InterruptedException {
    try (client;
        Socket upstream =
            new Socket(target.getAddress(), target.getPort(), client.getInetAddress(), 0)) {
      CountDownLatch ended = new CountDownLatch(1);
      forward(client, upstream, ended);
      forward(upstream, client, ended);
      ended.await();
    }
  }

  /** The end of either direction closes both, after its delayed bytes have been delivered. */
  private void forward(Socket from, Socket to, CountDownLatch ended) throws IOException {
    to.setTcpNoDelay(true);
    BlockingQueue<Chunk> delayed = new LinkedBlockingQueue<>();
    Semaphore window = new Semaphore(WINDOW_BYTES);
    start(
        () -> {
          byte[] buffer = new byte[READ_BYTES];
          for (int length; (length = from.getInputStream().read(buffer)) > 0; ) {
            if (oneWayNanos == 0 && window.availablePermits() == WINDOW_BYTES) {
              to.getOutputStream().write(buffer, 0, length);
            } else {
              window.acquire(length);
              delayed.add(
                  new Chunk(Arrays.copyOf(buffer, length), System.nanoTime() + oneWayNanos));
            }
          }
        },
        () -> delayed.add(new Chunk(new byte[0], 0)));
    start(
        () -> {
          for (Chunk chunk = delayed.take(); chunk.bytes.length > 0; chunk = delayed.take()) {
            TimeUnit.NANOSECONDS.sleep(chunk.dueNanos - System.nanoTime());
            to.getOutputStream().write(chunk.bytes);
            window.release(chunk.bytes.length);
          }
        },
        () -> {
          // Unblocks the reader, which then finds its socket closed.
          window.release(WINDOW_BYTES);
          ended.countDown();
        });
  }

  private void start(Task task, Runnable afterwards) {
    Thread thread =
        new Thread(
            () -> {
              try {
                task.run();
              } catch (IOException | InterruptedException e) {
                log.trace("A socket of the proxy for {} has closed.", target, e);
              } finally {
                afterwards.run();
              }
            },
            "delaying-proxy");
    thread.setDaemon(true);
    thread.start();
  }

  /** Stops listening, and closes all connections. */
  @Override
  public void close() throws IOException {
    server.close();
    portReleased.join();
    for (Socket client : clients) {
      client.close();
    }
  }
}
