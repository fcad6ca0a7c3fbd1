package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.protocols.raft.storage.log.RaftLogWriter;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.journal.Indexed;
import io.atomix.storage.journal.SegmentedJournal;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.codec.RaftKryoRegistrations;
import io.ssyncd.log.atomix.disk.CorruptLogRecoveryAdvice;
import io.ssyncd.log.atomix.disk.SegmentStore;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.NoSuchElementException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Presents a {@link SegmentStore} as Atomix's log, and decides what a damaged entry means. Confined
 * to the Raft thread.
 *
 * <p>If the state machine already has the entry, the log is treated as compacted up to it, and
 * {@link SnapshotTaker} replaces the segment with a snapshot. Otherwise the member halts. It must
 * not drop the entry and continue, because a commit may rest on its acknowledgement.
 */
public final class SegmentedRaftLog extends RaftLog {
  private static final Logger log = LoggerFactory.getLogger(SegmentedRaftLog.class);

  private final RaftContext context;
  private final SegmentStore segments;
  private final DurabilityTrackingLogWriter.LogWriteComponents components;
  private volatile boolean open = true;

  /** The highest index that was queued for the state machine, as an entry or in a snapshot. */
  private long deliveredIndex;

  /**
   * The last appended entry, which each follower's reader and the state machine are about to need.
   */
  private @Nullable Indexed<RaftLogEntry> newest;

  /**
   * @param atomixLog Atomix's own log, which must be closed; the superclass requires its journal
   */
  public SegmentedRaftLog(
      RaftContext context,
      RaftLog atomixLog,
      DurabilityTrackingLogWriter.LogWriteComponents components)
      throws IOException, ReflectiveOperationException {
    super(journalOf(atomixLog), false);
    this.context = context;
    this.components = components;
    RaftStorage storage = context.getStorage();
    this.segments =
        new SegmentStore(
            storage.directory().toPath(),
            LogFiles.PREFIX,
            storage.maxLogSegmentSize(),
            LogFiles.MAX_ENTRY_BYTES);
  }

  @SuppressWarnings("unchecked") // RaftLog declares the field with this type.
  private static SegmentedJournal<RaftLogEntry> journalOf(RaftLog log)
      throws ReflectiveOperationException {
    Field field = RaftLog.class.getDeclaredField("journal");
    field.setAccessible(true);
    return (SegmentedJournal<RaftLogEntry>) field.get(log);
  }

  public static SegmentedRaftLog of(RaftContext context) {
    return (SegmentedRaftLog) context.getLog();
  }

  public SegmentStore segments() {
    return segments;
  }

  @Override
  public RaftLogWriter writer() {
    return context.getLogWriter();
  }

  @Override
  public Reader openReader(long index, RaftLogReader.Mode mode) {
    return new Reader(Math.max(index, segments.firstIndex()));
  }

  /** Keeps Atomix from taking snapshots of its own, which it would use even if incomplete. */
  @Override
  public boolean isCompactable(long index) {
    return false;
  }

  void onAppended(Indexed<RaftLogEntry> entry) {
    newest = entry;
  }

  void onDelivered(long index) {
    deliveredIndex = index;
  }

  /** Returns null if the log lacks the entry, or has just discarded it as damaged. */
  @Nullable Indexed<RaftLogEntry> read(long index, SegmentStore.Cursor cursor) {
    if (!open || index < segments.firstIndex() || index > segments.lastIndex()) {
      return null;
    }
    if (newest != null && newest.index() == index && index == segments.lastIndex()) {
      segments.moveToEnd(cursor);
      return newest;
    }
    try {
      ByteBuffer payload = segments.read(index, cursor);
      int size = payload.remaining();
      return new Indexed<>(
          index, RaftKryoRegistrations.STORAGE.<RaftLogEntry>deserialize(payload), size);
    } catch (IOException e) {
      onDamage(index, String.valueOf(e.getMessage()));
      return null;
    }
  }

  void onDamage(long index, String problem) {
    Path file = segments.pathOf(index);
    if (index > deliveredIndex) {
      throw haltForDamage(file, problem);
    }
    if (segments.damagedIndex() == 0 || !file.equals(segments.pathOf(segments.damagedIndex()))) {
      components.counters().damagedFiles.increment();
      log.error(
          "The log segment {} is damaged: {}. This member is replacing it with a snapshot of its"
              + " state. Check the disk.",
          file,
          problem);
    }
    // Entries after the damage cannot be located reliably, so the rest of the segment goes too.
    segments.discardThrough(Math.min(deliveredIndex, segments.lastIndexOfSegment(index)));
  }

  FatalErrorHandler.HaltedError haltForDamage(Path file, String problem) {
    return components
        .fatalErrorHandler()
        .halt(
            "the log segment "
                + file
                + " is damaged: "
                + problem
                + ". Check the disk. "
                + CorruptLogRecoveryAdvice.formatRecoverySteps(
                    context.getStorage().directory().toPath()),
            new IOException(problem));
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public void close() {
    open = false;
    try {
      segments.close();
    } catch (IOException e) {
      log.warn("Cannot close a log segment.", e);
    }
  }

  /**
   * A position in the log. It holds no resources, and has no next entry while it is before the
   * start of the log, so that no caller skips entries unawares.
   */
  public final class Reader extends RaftLogReader {
    private final SegmentStore.Cursor cursor = new SegmentStore.Cursor();
    private long nextIndex;
    private long minIndex = 1;
    private @Nullable Indexed<RaftLogEntry> current;
    private @Nullable Indexed<RaftLogEntry> next;

    private Reader(long index) {
      super(null, null, null);
      nextIndex = index;
    }

    /**
     * Makes the log start at this index for this reader, whose follower has a snapshot of the rest.
     */
    public void startAt(long index) {
      minIndex = index;
      reset(index);
    }

    @Override
    public long getFirstIndex() {
      return Math.max(minIndex, segments.firstIndex());
    }

    @Override
    public long getCurrentIndex() {
      return nextIndex - 1;
    }

    @Override
    public long getNextIndex() {
      return nextIndex;
    }

    /**
     * Returns the entry before the next one. A leader calls this when it starts to build an append
     * request. It takes null for the start of the log, so the reader then moves there.
     */
    @Override
    public @Nullable Indexed<RaftLogEntry> getCurrentEntry() {
      forgetOutdatedEntries();
      if (current == null && nextIndex > minIndex) {
        current = read(nextIndex - 1, cursor);
      }
      if (current == null) {
        reset();
      }
      return current;
    }

    @Override
    public boolean hasNext() {
      forgetOutdatedEntries();
      if (next == null) {
        next = read(nextIndex, cursor);
      }
      return next != null;
    }

    @Override
    public Indexed<RaftLogEntry> next() {
      if (!hasNext()) {
        throw new NoSuchElementException("the Raft log lacks entry " + nextIndex);
      }
      current = Objects.requireNonNull(next);
      next = null;
      nextIndex++;
      return current;
    }

    private void forgetOutdatedEntries() {
      if (nextIndex < segments.firstIndex() || !segments.isCurrent(cursor)) {
        current = null;
        next = null;
      }
    }

    @Override
    public void reset() {
      reset(getFirstIndex());
    }

    @Override
    public void reset(long index) {
      nextIndex = Math.max(minIndex, Math.min(index, segments.lastIndex() + 1));
      current = null;
      next = null;
    }

    @Override
    public void close() {}
  }
}
