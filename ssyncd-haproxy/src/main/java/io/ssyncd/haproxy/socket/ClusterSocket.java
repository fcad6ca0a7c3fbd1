package io.ssyncd.haproxy.socket;

import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.Warning;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.warning.HaproxyWarning;
import java.io.IOException;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Listens at {@code haproxy.cluster-socket}, and serves each client on a thread. Thread-safe. */
public final class ClusterSocket implements AutoCloseable {
  /** Further clients wait in the socket's backlog. HAProxy's own default is 10. */
  private static final int MAX_CLIENTS = 64;

  private static final int BACKLOG = 1024;

  /** The interval at which the socket follows the access rights of HAProxy's own. */
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);

  /** The same until HAProxy's socket has been found. */
  private static final Duration FIRST_CHECK_INTERVAL = Duration.ofMillis(500);

  private static final Duration FULL_DELAY = Duration.ofMillis(10);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(3);
  private static final Logger log = LoggerFactory.getLogger(ClusterSocket.class);

  private final MemberRuntime runtime;
  private final SocketFile file;
  private final LocalHaproxy haproxy;
  private final ClusterCommands commands;
  private final Consumer<Optional<Warning>> onChecked;
  private final Set<MemberRuntime.Worker> clients = ConcurrentHashMap.newKeySet();
  private final MemberRuntime.Worker listener;

  /** Confined to the listener's thread. */
  private @Nullable ServerSocketChannel server;

  /**
   * Starts listening.
   *
   * @param onChecked receives the reason while there is no socket
   */
  public ClusterSocket(
      MemberRuntime runtime,
      Path path,
      HaproxyConfig config,
      HaproxyLink link,
      PeerEndpoints peers,
      Consumer<Optional<Warning>> onChecked) {
    this.runtime = runtime;
    this.file = new SocketFile(path);
    this.haproxy = new LocalHaproxy(runtime, config);
    this.commands = new ClusterCommands(runtime, haproxy, new TableChanges(config, link), peers);
    this.onChecked = onChecked;
    this.listener = runtime.start("ssyncd-haproxy-socket", this::listen);
  }

  /** Responds to a request of the type {@link ClusterCommands#REQUEST_TYPE}. Never blocks. */
  public CompletableFuture<byte[]> respond(byte[] request) {
    return commands.respond(request);
  }

  private void listen() {
    try (Selector selector = Selector.open()) {
      long checkNanos = runtime.nanoTime();
      while (!Thread.currentThread().isInterrupted()) {
        if (checkNanos - runtime.nanoTime() <= 0) {
          checkNanos = runtime.nanoTime() + check(selector).toNanos();
        }
        selector.selectedKeys().clear();
        if (selector.select(
                TimeUnit.NANOSECONDS.toMillis(Math.max(0, checkNanos - runtime.nanoTime())) + 1)
            > 0) {
          accept();
        }
      }
    } catch (IOException e) {
      report(String.valueOf(e.getMessage()));
    } catch (InterruptedException closing) {
      log.debug("The cluster socket closes.");
    } finally {
      stopListening();
    }
  }

  /** Returns the time until the next check. */
  private Duration check(Selector selector) throws InterruptedException {
    SocketAddress admin = null;
    try {
      admin = haproxy.resolve();
    } catch (IOException e) {
      log.trace("HAProxy's own socket is not known yet.", e);
    }
    Path model = admin instanceof UnixDomainSocketAddress unix ? unix.getPath() : null;
    try {
      if (model != null && isSamePath(model)) {
        stopListening();
        throw new IOException("that is HAProxy's own socket");
      }
      if (server == null || !file.isOwn()) {
        stopListening();
        server = file.listen(BACKLOG);
        server.register(selector, SelectionKey.OP_ACCEPT);
      }
      if (model != null && Files.exists(model)) {
        file.copyAccessOf(model);
      }
      onChecked.accept(Optional.empty());
    } catch (IOException e) {
      report(ErrorText.describe(e));
    }
    return admin == null ? FIRST_CHECK_INTERVAL : CHECK_INTERVAL;
  }

  private boolean isSamePath(Path other) throws IOException {
    Path directory = Objects.requireNonNull(file.path.getParent());
    return file.path.getFileName().equals(other.getFileName())
        && Files.exists(directory)
        && Files.exists(other.getParent())
        && Files.isSameFile(directory, other.getParent());
  }

  private void report(String reason) {
    onChecked.accept(
        Optional.of(
            HaproxyWarning.HAPROXY_CLUSTER_SOCKET.createWarning(
                "ssyncd cannot listen at %s (%s), so no command reaches all balancers from this host."
                    .formatted(file.path, reason))));
  }

  private void accept() throws InterruptedException {
    clients.removeIf(each -> each.ended().isDone());
    if (clients.size() >= MAX_CLIENTS) {
      runtime.sleep(FULL_DELAY);
      return;
    }
    try {
      SocketChannel channel = server == null ? null : server.accept();
      if (channel != null) {
        clients.add(runtime.start("ssyncd-haproxy-client", () -> serve(channel)));
      }
    } catch (IOException e) {
      log.debug("The cluster socket cannot accept a client: {}", e.toString());
      runtime.sleep(FULL_DELAY);
    }
  }

  private void serve(SocketChannel channel) {
    try (channel;
        ClientConnection client = new ClientConnection(channel)) {
      new ClientSession(client, haproxy, commands).run();
    } catch (IOException e) {
      log.debug("A connection to the cluster socket has failed: {}", e.toString());
    } catch (InterruptedException closing) {
      Thread.currentThread().interrupt();
    }
  }

  private void stopListening() {
    OwnFiles.closeQuietly(file::delete);
    OwnFiles.closeQuietly(server);
    server = null;
  }

  /** Waits until the path is free, so that a reopened endpoint can take it. */
  @Override
  public void close() {
    listener.interrupt();
    try {
      runtime.await(listener.ended(), CLOSE_TIMEOUT);
    } catch (ExecutionException | TimeoutException e) {
      log.debug("The cluster socket has not closed in time.", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    clients.forEach(MemberRuntime.Worker::interrupt);
    commands.close();
  }
}
