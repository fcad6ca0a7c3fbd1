package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.protocols.raft.storage.log.RaftLogWriter;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.journal.JournalReader;
import io.atomix.storage.journal.SegmentedJournal;
import io.atomix.storage.journal.SegmentedJournalReader;
import java.lang.reflect.Field;
import java.util.Objects;

/**
 * A view of the Raft log whose new readers jump directly to the file offset of their first entry.
 *
 * <p>Atomix instead positions a reader by decoding the log segment from its start. A new leader
 * opens one reader for each follower before it sends its first heartbeat. With a full segment of
 * small entries, the decoding takes longer than the election timeout, so the leader would be
 * deposed at once.
 */
public final class FastSeekingRaftLog extends RaftLog {
  private final RaftLog log;
  private final SegmentedJournal<RaftLogEntry> journal;

  public FastSeekingRaftLog(RaftLog log) {
    this(log, journalOf(log));
  }

  private FastSeekingRaftLog(RaftLog log, SegmentedJournal<RaftLogEntry> journal) {
    // The value of flushOnCommit (false) does not matter. It affects only the log writer that the
    // superclass creates, and this class never uses that writer.
    super(journal, false);
    this.log = log;
    this.journal = journal;
  }

  @SuppressWarnings(
      "unchecked") // The cast is safe because RaftLog declares the field with this type.
  private static SegmentedJournal<RaftLogEntry> journalOf(RaftLog log) {
    return (SegmentedJournal<RaftLogEntry>) readPrivateField(RaftLog.class, "journal", log);
  }

  @Override
  public RaftLogWriter writer() {
    return log.writer();
  }

  @Override
  public RaftLogReader openReader(long index, RaftLogReader.Mode mode) {
    long segmentStart = journal.getCompactableIndex(index);
    SegmentedJournalReader<RaftLogEntry> reader = journal.openReader(segmentStart);
    if (index > reader.getNextIndex()) {
      // Jump to the requested entry instead of decoding all earlier entries of the segment.
      // Atomix's public reader can jump only backwards. Its private per-segment reader can jump to
      // any entry's file offset, so call that reader through reflection.
      ((JournalReader<?>) readPrivateField(SegmentedJournalReader.class, "currentReader", reader))
          .reset(index);
    }
    return new RaftLogReader(reader, log, mode);
  }

  private static Object readPrivateField(
      Class<?> declaringClass, String fieldName, Object instance) {
    try {
      Field field = declaringClass.getDeclaredField(fieldName);
      field.setAccessible(true);
      return Objects.requireNonNull(field.get(instance), fieldName);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("This version of Atomix is not supported.", e);
    }
  }
}
