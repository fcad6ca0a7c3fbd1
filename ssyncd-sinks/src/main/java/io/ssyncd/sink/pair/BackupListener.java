package io.ssyncd.sink.pair;

import io.ssyncd.log.concurrent.RepeatedFailure;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.node.HostRecords;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.LegacyPairWarning;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.TableListener;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The server that replicates records to legacy backups (standbys that run the C++ ssyncd), in place
 * of a legacy master. A legacy backup discards all its sessions as soon as its connection is
 * accepted, and expects a current copy in return. The port is therefore open only on the leader.
 *
 * <p>All state is confined to one thread unless noted otherwise. Each connection has its own sender
 * thread and receiver thread.
 */
public final class BackupListener implements AutoCloseable {
  private static final long POLL_INTERVAL_MS = 500;

  /**
   * The size of the kernel's send buffer for each backup. Changes that do not fit wait in ssyncd's
   * own queue, so the queue's length shows when a backup falls behind.
   */
  private static final int SEND_BUFFER_BYTES = 256 * 1024;

  /**
   * The pause after a failed accept, which prevents a busy loop when the process has run out of
   * file descriptors.
   */
  private static final Duration ACCEPT_RETRY_DELAY = Duration.ofMillis(100);

  private static final Logger log = LoggerFactory.getLogger(BackupListener.class);

  private final BackupListenerConfig config;
  private final TableView table;
  private final Changes changes;
  private final Stamps stamps;
  private final HostRecords localRecords;
  private final LegacyBackupCounters counters = new LegacyBackupCounters();
  private final RepeatedFailure warningLimiter = new RepeatedFailure();
  private final Set<LegacyBackupConnection> connections = ConcurrentHashMap.newKeySet();
  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("old-backups"));
  private final BooleanSupplier isLeader;
  private volatile @Nullable ServerSocket server;
  private volatile String problem = "";
  private volatile boolean closed;

  /** Registers listeners for changes to the replicated state. */
  public interface Changes {
    /** Adds a listener that is notified of each log entry applied from now on. */
    void onApplied(TableListener listener);

    /** Removes a listener, so that it is no longer notified of applied log entries. */
    void noMore(TableListener listener);
  }

  /**
   * Creates a server for legacy backups (standbys that run the C++ ssyncd). Its port is open only
   * while this member is the leader.
   *
   * @param stamps converts xt_recent timestamps to jiffies for the backups
   * @param localRecords translates the stable service and backend IDs of replicated sessions to
   *     positions in this host's pound.cfg
   * @param isLeader returns whether this member is the leader and has applied all committed
   *     entries; polled twice per second and after {@link #look}
   */
  public BackupListener(
      BackupListenerConfig config,
      TableView table,
      Changes changes,
      Stamps stamps,
      HostRecords localRecords,
      BooleanSupplier isLeader) {
    this.config = config;
    this.table = table;
    this.changes = changes;
    this.stamps = stamps;
    this.localRecords = localRecords;
    this.isLeader = isLeader;
    ScheduledFuture<?> unused =
        thread.scheduleWithFixedDelay(
            this::look, POLL_INTERVAL_MS, POLL_INTERVAL_MS, TimeUnit.MILLISECONDS);
  }

  /**
   * Asks this server to look again at whether this member is the leader, and to open or close its
   * port accordingly. May be called from any thread, and returns without waiting for the check.
   */
  public void look() {
    try {
      thread.execute(this::openOrClosePortToMatchRole);
    } catch (RejectedExecutionException e) {
      log.debug(
          "Skipped checking whether to serve legacy backups, because the listener for them has been"
              + " shut down.",
          e);
    }
  }

  /** Returns the current statistics on legacy backups. May be called from any thread. */
  public BackupFigures figures() {
    return new BackupFigures(
        server != null,
        connections.size(),
        connections.stream().mapToInt(LegacyBackupConnection::queuedChanges).max().orElse(0),
        config.maxWaiting(),
        counters.frames.get(),
        new TreeMap<>(counters.notSent.asMap()),
        new TreeMap<>(counters.dropped.asMap()));
  }

  /** Returns the current warnings about legacy backups. May be called from any thread. */
  public List<Warning> warnings() {
    List<Warning> all = new ArrayList<>();
    if (!problem.isEmpty()) {
      all.add(LegacyPairWarning.OLD_BACKUPS_NOT_SERVED.createWarning(problem));
    }
    long ids = counters.notSent.get("id-over-255");
    if (ids > 0 && !connections.isEmpty()) {
      all.add(
          LegacyPairWarning.OLD_BACKUP_IDS.createWarning(
              ids
                  + " changes were not sent to legacy backups, because the legacy protocol cannot"
                  + " carry a listener, service or backend ID over 255."));
    }
    if (connections.stream()
        .anyMatch(LegacyBackupConnection::hasSessionsWithUnknownServiceOrBackend)) {
      all.add(
          LegacyPairWarning.OLD_BACKUP_PLACES.createWarning(
              counters.notSent.get(LegacyBackupFrameWriter.REASON_NO_LOCAL_BACKEND)
                  + " session changes were not sent to legacy backups, because this host's"
                  + " pound.cfg lacks their service or backend."));
    }
    if (counters.multipleServicesSent && !connections.isEmpty()) {
      all.add(
          LegacyPairWarning.OLD_BACKUP_SERVICES.createWarning(
              "A Pound listener has sessions in several services, but a legacy backup stores the"
                  + " sessions of only one service per listener. If the legacy backup takes over,"
                  + " the sessions of the other services are lost."));
    }
    return all;
  }

  private void openOrClosePortToMatchRole() {
    try {
      boolean wanted = !closed && isLeader.getAsBoolean();
      if (wanted && server == null) {
        openServerSocket();
      } else if (!wanted && server != null) {
        closePortAndDisconnectLegacyBackups(
            closed ? "ssyncd is shutting down" : "this member is no longer the leader");
      }
      closeAndRemoveFailedConnections();
    } catch (RuntimeException e) {
      log.error("Unexpected error while managing the connections of legacy backups.", e);
    }
  }

  private void openServerSocket() {
    InetSocketAddress at = config.listen();
    ServerSocket opened = null;
    try {
      opened = new ServerSocket();
      opened.setReuseAddress(true);
      InetAddress address = InetAddress.getByName(at.getHostString());
      opened.bind(new InetSocketAddress(address, at.getPort()), BackupListenerConfig.MAX_BACKUPS);
      server = opened;
      problem = "";
      ServerSocket taken = opened;
      Threads.startDaemon("old-backups-accept", () -> acceptLoop(taken));
      log.info("Listening for legacy backups on {}.", listenAddressText());
    } catch (IOException e) {
      OwnFiles.closeQuietly(opened);
      problem =
          "Cannot listen for legacy backups on "
              + listenAddressText()
              + " (retrying automatically): "
              + e.getMessage();
    }
  }

  private String listenAddressText() {
    return config.listen().getHostString() + ":" + config.listen().getPort();
  }

  private void acceptLoop(ServerSocket listeningSocket) {
    while (!listeningSocket.isClosed()) {
      try {
        Socket socket = listeningSocket.accept();
        InetAddress remoteAddress = socket.getInetAddress();
        if (config.allow().stream().noneMatch(range -> range.contains(remoteAddress))) {
          refuse(socket, "stranger");
        } else if (connections.size() >= BackupListenerConfig.MAX_BACKUPS) {
          refuse(socket, "too-many");
        } else {
          startConnection(socket, listeningSocket);
        }
      } catch (IOException e) {
        if (!listeningSocket.isClosed()) {
          warnRateLimited("Cannot accept a connection from a legacy backup: " + e);
          LockSupport.parkNanos(ACCEPT_RETRY_DELAY.toNanos());
        }
      }
    }
  }

  /**
   * Logs a warning with rate limiting, because unauthorized hosts can connect any number of times.
   */
  private void warnRateLimited(String message) {
    long count = warningLimiter.toSay(System.nanoTime());
    if (count > 0) {
      log.warn(
          "{}{}", message, count == 1 ? "" : " (" + count + " occurrences since the last warning)");
    }
  }

  void startConnection(Socket socket, ServerSocket listeningSocket) throws IOException {
    socket.setTcpNoDelay(true);
    socket.setKeepAlive(true);
    socket.setSendBufferSize(SEND_BUFFER_BYTES);
    LegacyBackupConnection connection =
        new LegacyBackupConnection(
            socket, table, stamps, localRecords, counters, config.maxWaiting());
    connections.add(connection);
    if (listeningSocket.isClosed()) {
      // Another thread has just closed the server socket, and closes all registered connections.
      // That thread may have missed this new connection, so close it here.
      connection.close();
      return;
    }
    // Subscribe before the full dump starts, so that no change is missed between the dump and the
    // stream of changes.
    changes.onApplied(connection);
    log.info("The legacy backup {} has connected.", connection.remoteAddressText());
    Threads.startDaemon("old-backup-hear", connection::receiveLoop);
    Threads.startDaemon("old-backup-tell", connection::sendLoop);
  }

  private void refuse(Socket socket, String why) throws IOException {
    counters.dropped.incrementAndGet(why);
    warnRateLimited(
        "Refused a connection from "
            + socket.getRemoteSocketAddress()
            + " on the port for legacy backups (reason: "
            + why
            + ").");
    socket.close();
  }

  private void closeAndRemoveFailedConnections() {
    for (LegacyBackupConnection connection : connections) {
      String why =
          connection.isClosed()
              ? null
              : connection.findReasonToDisconnect(config.patience().toNanos());
      if (why != null) {
        counters.dropped.incrementAndGet(why);
        log.warn(
            "Disconnected the legacy backup {} (reason: {}). It must reconnect to get a full dump.",
            connection.remoteAddressText(),
            why);
        connection.close();
      }
      if (connection.isClosed()) {
        changes.noMore(connection);
        connections.remove(connection);
      }
    }
  }

  private void closePortAndDisconnectLegacyBackups(String why) {
    log.info("Stopped serving legacy backups, because {}.", why);
    OwnFiles.closeQuietly(server);
    server = null;
    for (LegacyBackupConnection connection : connections) {
      connection.close();
    }
  }

  @Override
  public void close() {
    closed = true;
    look();
    thread.shutdown();
    try {
      if (!thread.awaitTermination(5, TimeUnit.SECONDS)) {
        log.warn("Timed out while closing the port for legacy backups.");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
