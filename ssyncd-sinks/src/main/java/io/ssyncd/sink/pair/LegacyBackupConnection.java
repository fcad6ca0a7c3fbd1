package io.ssyncd.sink.pair;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.node.HostRecords;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.pair.PairDecoder;
import io.ssyncd.source.pair.PairFrame;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.TableListener;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connection to one legacy backup. A receiver thread reads the sync request and detects
 * disconnection. A sender thread sends a full dump and then each change. Only these two threads
 * ever block.
 */
final class LegacyBackupConnection implements TableListener, AutoCloseable {
  private static final int HANDSHAKE_TIMEOUT_MS = 10_000;
  private static final long IDLE_MILLIS = 200;
  private static final Logger log = LoggerFactory.getLogger(LegacyBackupConnection.class);

  private final Socket socket;
  private final TableView table;
  private final Stamps stamps;
  private final HostRecords localRecords;
  private final LegacyBackupCounters counters;
  private final int maxWaiting;
  private final BlockingQueue<QueuedLogEntry> waiting = new LinkedBlockingQueue<>();
  private final AtomicInteger depth = new AtomicInteger();
  private final AtomicBoolean closed = new AtomicBoolean();

  /** Whether the backup has requested a full dump that has not been sent yet. */
  private volatile boolean fullDumpRequested;

  /**
   * Whether some sessions cannot be sent because this host's Pound lacks their service or backend.
   */
  private volatile boolean hasUnmappableSessions;

  private volatile @Nullable String disconnectReason;

  /**
   * The {@link System#nanoTime} at which the current socket write began, or 0 if no write is in
   * progress.
   */
  private volatile long writingSince;

  /**
   * An applied log entry that is queued for sending.
   *
   * @param sizeInQueue the amount that the entry counts towards the queue limit: one plus its
   *     number of mutations
   */
  private record QueuedLogEntry(Entry entry, int sizeInQueue) {}

  LegacyBackupConnection(
      Socket socket,
      TableView table,
      Stamps stamps,
      HostRecords localRecords,
      LegacyBackupCounters counters,
      int maxWaiting) {
    this.socket = socket;
    this.table = table;
    this.stamps = stamps;
    this.localRecords = localRecords;
    this.counters = counters;
    this.maxWaiting = maxWaiting;
  }

  String remoteAddressText() {
    return String.valueOf(socket.getRemoteSocketAddress());
  }

  int queuedChanges() {
    return depth.get();
  }

  boolean hasSessionsWithUnknownServiceOrBackend() {
    return hasUnmappableSessions;
  }

  /** Returns the reason why the backup must be disconnected, or null if it may stay connected. */
  @Nullable String findReasonToDisconnect(long writeTimeoutNanos) {
    long since = writingSince;
    if (since != 0 && System.nanoTime() - since > writeTimeoutNanos) {
      return "does-not-read";
    }
    return disconnectReason;
  }

  boolean isClosed() {
    return closed.get();
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    if (entry != null && outcome == Outcome.APPLIED) {
      int weight = 1 + extractMutations(entry).size();
      if (entry instanceof Entry.Restore restore) {
        if (restore.step() instanceof Entry.RestoreStep.End) {
          disconnectReason = "restored";
        }
      } else if (disconnectReason == null && depth.addAndGet(weight) > maxWaiting) {
        disconnectReason = "too-slow";
      } else if (disconnectReason == null) {
        waiting.add(new QueuedLogEntry(entry, weight));
      }
    }
  }

  /**
   * Disconnects the backup after a snapshot has replaced the replicated state, so that the backup
   * requests a new full dump.
   */
  @Override
  public void restored(long index) {
    disconnectReason = "restored";
  }

  /** Reads from the backup until it disconnects. Runs on the receiver thread. */
  void receiveLoop() {
    PairDecoder decoder = new PairDecoder();
    byte[] bytes = new byte[256];
    boolean handshakeDone = false;
    try {
      socket.setSoTimeout(HANDSHAKE_TIMEOUT_MS);
      InputStream in = socket.getInputStream();
      for (int read = in.read(bytes); read >= 0; read = in.read(bytes)) {
        ByteBuffer received = ByteBuffer.wrap(bytes, 0, read);
        PairFrame frame;
        while ((frame = decoder.next(received)) != null) {
          onFrame(frame);
        }
        if (!handshakeDone
            && decoder.offset()
                // The handshake is complete once the decoder has consumed the first frame, which
                // makes its offset positive. That frame must have been the backup's sync request,
                // because any other first frame closes the connection.
                > 0) {
          handshakeDone = true;
          socket.setSoTimeout(0);
        }
      }
    } catch (SocketTimeoutException e) {
      recordDisconnectReason("no-hello");
    } catch (IOException e) {
      if (!closed.get()) {
        log.info(
            "Cannot read from the legacy backup {}, so its connection is closed: {}",
            remoteAddressText(),
            e.getMessage());
      }
    } finally {
      close();
    }
  }

  private void onFrame(PairFrame frame) {
    if (frame instanceof PairFrame.SyncRequest) {
      fullDumpRequested = true;
    } else {
      recordDisconnectReason("no-backup");
      close();
    }
  }

  /**
   * Sends dumps and changes to the backup until the connection is closed. Runs on the sender
   * thread.
   */
  void sendLoop() {
    try {
      LegacyPoundSessionTranslator positions =
          new LegacyPoundSessionTranslator(localRecords, table);
      LegacyBackupFrameWriter frames =
          new LegacyBackupFrameWriter(
              new WriteTimingOutputStream(socket.getOutputStream()), stamps, positions, counters);
      while (!closed.get()) {
        if (fullDumpRequested || positions.hasAnySessionBecomeTranslatable()) {
          fullDumpRequested = false;
          sendFullDump(frames);
        }
        QueuedLogEntry change = waiting.poll(IDLE_MILLIS, TimeUnit.MILLISECONDS);
        if (change != null) {
          depth.addAndGet(-change.sizeInQueue());
          send(change.entry(), frames);
        }
        hasUnmappableSessions = positions.hasUntranslatableSessions();
        if (waiting.isEmpty()) {
          frames.flush();
        }
      }
    } catch (IOException e) {
      if (!closed.get()) {
        log.info(
            "Lost the connection to the legacy backup {}: {}", remoteAddressText(), e.getMessage());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (RuntimeException e) {
      log.error(
          "Unexpected error while sending to the legacy backup {}. Closing its connection.",
          remoteAddressText(),
          e);
      recordDisconnectReason("bug");
    } finally {
      close();
    }
  }

  /**
   * Sends all records, xt_recent entries before sessions as the C++ ssyncd does. Concurrent changes
   * are queued and sent afterwards, so the backup converges on the replicated state.
   */
  private void sendFullDump(LegacyBackupFrameWriter frames)
      throws IOException, InterruptedException {
    int sent = 0;
    for (boolean recent : new boolean[] {true, false}) {
      for (Scope scope : table.counts().keySet()) {
        if ((scope.kind() == Kind.RECENT) == recent) {
          for (SessionRecord record : table.records(scope)) {
            frames.sendPut(record);
            sent++;
          }
        }
      }
    }
    frames.flush();
    log.info("Sent a full dump to the legacy backup {}: {} records.", remoteAddressText(), sent);
  }

  private static void send(Entry entry, LegacyBackupFrameWriter frames)
      throws IOException, InterruptedException {
    for (Mutation mutation : extractMutations(entry)) {
      frames.sendMutation(mutation);
    }
    if (entry instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear clear) {
      frames.sendClearOperation(clear);
    }
  }

  private static List<Mutation> extractMutations(Entry entry) {
    if (entry instanceof Entry.Batch batch) {
      return batch.mutations();
    }
    return entry instanceof Entry.Purge purge ? purge.deletes() : List.of();
  }

  private void recordDisconnectReason(String why) {
    if (disconnectReason == null) {
      disconnectReason = why;
      counters.dropped.incrementAndGet(why);
      log.warn("Disconnected the legacy backup {} (reason: {}).", remoteAddressText(), why);
    }
  }

  @Override
  public void close() {
    if (closed.compareAndSet(false, true)) {
      try {
        socket.close();
      } catch (IOException e) {
        log.debug("Cannot close the connection to a legacy backup: {}", e.toString());
      }
    }
  }

  /** Records when each write starts, so that a backup that has stopped reading can be detected. */
  private final class WriteTimingOutputStream extends OutputStream {
    private final OutputStream to;

    WriteTimingOutputStream(OutputStream to) {
      this.to = to;
    }

    @Override
    public void write(int b) throws IOException {
      write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      writingSince = System.nanoTime() | 1;
      try {
        to.write(bytes, offset, length);
      } finally {
        writingSince = 0;
      }
    }
  }
}
