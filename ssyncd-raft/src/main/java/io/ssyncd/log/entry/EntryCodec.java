package io.ssyncd.log.entry;

import io.ssyncd.log.UnsupportedEntryException;
import io.ssyncd.log.format.ProtocolLevel;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.internal.Interner;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.UUID;

/**
 * Encodes and decodes {@link Entry} values. Numbers are big-endian, and names are UTF-8 with a
 * one-byte length prefix.
 *
 * <p>A form is a format extension that a member must support to apply the entry. It is the code of
 * a {@link ProtocolLevel}, the code of a {@link Kind} with opaque records, or the code of an
 * additional state machine, from {@link #FIRST_SERVICE} upwards. The header lists the entry's
 * forms, so that a member that lacks one halts with {@link UnsupportedEntryException}. Otherwise
 * that member would skip the entry as malformed while others apply it. An entry is proposed only
 * when all members support its forms.
 *
 * <p>An entry starts with {@code version u8 = 1 | type u8}, or with {@code version u8 = 2 | n u8 |
 * form u8[n] | type u8}, where n is at least 1. The rest depends on the type:
 *
 * <ul>
 *   <li>1, OPEN: {@code ingester name | requestId u128}
 *   <li>2, BATCH: {@code ingester name | epoch i64 | sequence i64 | s u16 | m u16 | scope[s] |
 *       mutation[m]}
 *   <li>3, COMMAND: {@code requestId u128 | operation}
 *   <li>4, MARK: {@code requestId u128}
 *   <li>5, RESTORE: {@code requestId u128 | step}
 *   <li>6, PURGE: {@code isLastPart u8 (0 or 1) | s u16 | m u16 | scope[s] | mutation[m] | p u32 |
 *       zeroPadding[p]}, with deletes only. Only releases up to 1.3.0 write padding.
 *   <li>7, SERVICE (version 2 only): the payload, up to the end of the entry
 *   <li>8, NEW_TIME_LINE: {@code previousOrigin i64}
 *   <li>9, FORGET: {@code confirmedIndex i64}
 * </ul>
 *
 * <p>With the form {@link #CLUSTER_TIME}, {@code timeMs i64} follows the type of a PURGE, and
 * {@code timeMs i64 | basisIndex i64} that of a BATCH.
 *
 * <p>The nested structures are:
 *
 * <ul>
 *   <li>scope: {@code kind u8 | name}
 *   <li>mutation: {@code code u8 | scope index u16}, followed by a record for code 1 (put), a key
 *       for code 2 (delete) or 4 (evict), or nothing for code 3 (clear scope); see {@link
 *       RecordCodec}
 *   <li>operation: code 1 (start) or 2 (stop) with {@code kind u8 | feed name}; code 3 (clear) with
 *       {@code kind u8 | hasScope u8}, then the scope name if the flag is 1
 *   <li>step: code 1 (begin) with {@code savedAtMs i64}; code 2 (part) with {@code number u32 | s
 *       u16 | m u16 | scope[s] | mutation[m]}, puts only; code 3 (end) with {@code parts u32 |
 *       records i64 | digest u64}; code 4 (abandon). The forms of an end step name the override
 *       kinds that it restores.
 * </ul>
 *
 * <p>Every length is checked against its limit and the remaining bytes before memory is allocated.
 * Trailing bytes are an error.
 *
 * <p>The ingester is the leader that proposed the entry. The request ID is a UUID that identifies
 * retries.
 */
public final class EntryCodec {
  /** The format version of entries that every release can decode. */
  public static final int VERSION = 1;

  /**
   * The format version of log entries whose header lists forms. A form is a format extension that a
   * member must support to apply the entry. This is the newest format version that this release can
   * decode.
   */
  public static final int VERSION_WITH_FORMS = 2;

  /**
   * The lowest code that identifies an additional state machine, such as the one for file sets.
   * Lower codes identify record kinds, such as Pound sessions. Both types of code share one list in
   * a log entry's header, so they must not overlap.
   */
  public static final int FIRST_SERVICE = 128;

  /**
   * From the first entry with this form, snapshots and the state digest include the times of clear
   * and purge commands. The form does not change the entry's body.
   */
  public static final int CLEAR_OR_PURGE_TIMES = ProtocolLevel.formOf(ProtocolLevel.OLDEST_PEER);

  /**
   * From the first entry with this form, snapshots and the state digest include the time up to
   * which each table has evicted records. A batch needs this form to contain an eviction.
   */
  public static final int EVICTIONS = ProtocolLevel.formOf(ProtocolLevel.EVICTIONS);

  /**
   * A batch or purge with this form carries its cluster time, and a batch also its basis. From the
   * first entry with it, snapshots and the state digest include the time line's origin, the latest
   * time and the tombstones.
   */
  public static final int CLUSTER_TIME = ProtocolLevel.formOf(ProtocolLevel.CLUSTER_TIME);

  /**
   * The maximum size in bytes of an encoded entry. It must stay below the log storage's limit of
   * 160 KiB per entry. A higher storage limit would cost memory, because each log reader allocates
   * a buffer of twice the limit.
   */
  public static final int MAX_ENTRY_BYTES = 128 * 1024;

  /** The maximum number of mutations in one batch. */
  public static final int MAX_MUTATIONS = 4096;

  /**
   * The maximum number of distinct scopes (Pound farms, stick tables, xt_recent tables and nftables
   * maps) in one batch.
   */
  public static final int MAX_SCOPES = 512;

  /** The maximum length of a member name in UTF-8 bytes. */
  public static final int MAX_MEMBER_BYTES = 255;

  static final int OPEN = 1;
  static final int BATCH = 2;
  static final int COMMAND = 3;
  static final int MARK = 4;
  static final int RESTORE = 5;
  static final int PURGE = 6;
  static final int SERVICE = 7;
  static final int NEW_TIME_LINE = 8;
  static final int FORGET = 9;

  static final int RESTORE_BEGIN = 1;
  static final int RESTORE_PART = 2;
  static final int RESTORE_END = 3;
  static final int RESTORE_ABANDON = 4;

  static final int PUT = 1;
  static final int DELETE = 2;
  static final int CLEAR_SCOPE = 3;
  static final int EVICT = 4;

  static final int START_FEED = 1;
  static final int STOP_FEED = 2;
  static final int CLEAR = 3;

  /** The size in bytes of a batch entry's header with the longest possible member name. */
  static final int MAX_BATCH_HEADER = 2 + 1 + MAX_MEMBER_BYTES + 8 + 8 + 2 + 2;

  /** The header size in bytes of an entry that carries one part of a backup restore. */
  static final int PART_HEADER = 2 + 16 + 1 + 4 + 2 + 2;

  /** The size in bytes of a purge entry, excluding its scopes and mutations. */
  static final int PURGE_HEADER = 2 + 1 + 2 + 2 + 4;

  /**
   * The lowest allowed size limit for a batch, in bytes. A batch of this size can hold the largest
   * possible mutation.
   */
  public static final int MIN_BATCH_BYTES =
      MAX_BATCH_HEADER
          + 2
          + 2 * Long.BYTES
          + 2
          + Scope.MAX_TABLE_BYTES
          + 3
          + RecordCodec.MAX_RECORD_BYTES;

  /** The maximum payload size of an {@link Entry.Service} entry. */
  public static final int MAX_SERVICE_BYTES = MAX_ENTRY_BYTES - 4;

  private EntryCodec() {}

  /**
   * Returns the codes of the forms listed in an encoded log entry's header. A form is a format
   * extension that a member must support to apply the entry. The set is empty for format version 1.
   */
  public static Set<Integer> forms(byte[] entry) {
    if (entry.length < 2 || entry[0] != VERSION_WITH_FORMS) {
      return Set.of();
    }
    SortedSet<Integer> forms = new TreeSet<>();
    int end = Math.min(entry.length, 2 + (entry[1] & 0xFF));
    for (int i = 2; i < end; i++) {
      forms.add(entry[i] & 0xFF);
    }
    return forms;
  }

  /**
   * Adds a form to the header of an OPEN, COMMAND or MARK entry. Returns other entries unchanged,
   * because they may have no space left.
   */
  public static byte[] withForm(byte[] entry, int form) {
    SortedSet<Integer> forms = new TreeSet<>(forms(entry));
    int body = 2 + sizeOfFormatExtensionList(forms.size());
    int type = body <= entry.length ? entry[body - 1] : 0;
    if (type != OPEN && type != COMMAND && type != MARK) {
      return entry;
    }
    forms.add(form);
    int length = entry.length - body;
    return allocateEntryBufferWithHeader(forms, type, length).put(entry, body, length).array();
  }

  /**
   * Encodes an entry into at most {@link #MAX_ENTRY_BYTES} bytes.
   *
   * @throws IllegalArgumentException if a limit is exceeded or a name is invalid
   */
  public static byte[] encode(Entry entry) {
    if (entry instanceof Entry.Batch batch) {
      return encode(batch);
    } else if (entry instanceof Entry.Open open) {
      byte[] name = encodeMemberName(open.ingester());
      ByteBuffer to = allocateEntryBufferWithHeader(OPEN, 1 + name.length + 16);
      return putUuid(putName(to, name), open.request()).array();
    } else if (entry instanceof Entry.Mark mark) {
      return putUuid(allocateEntryBufferWithHeader(MARK, 16), mark.request()).array();
    } else if (entry instanceof Entry.NewTimeLine line) {
      return allocateEntryBufferWithHeader(Set.of(CLUSTER_TIME), NEW_TIME_LINE, Long.BYTES)
          .putLong(line.previousOrigin())
          .array();
    } else if (entry instanceof Entry.Forget forget) {
      return allocateEntryBufferWithHeader(Set.of(CLUSTER_TIME), FORGET, Long.BYTES)
          .putLong(forget.confirmedIndex())
          .array();
    } else if (entry instanceof Entry.Restore restore) {
      return encode(restore);
    } else if (entry instanceof Entry.Purge purge) {
      return collect(purge.deletes(), purge.timeMs()).encodePurge(purge.last());
    } else if (entry instanceof Entry.Service service) {
      int length = service.content().length();
      if (length > MAX_SERVICE_BYTES) {
        throw new IllegalArgumentException(
            "a state machine's log entry of " + length + " bytes exceeds the size limit");
      }
      ByteBuffer to = allocateEntryBufferWithHeader(Set.of(service.service()), SERVICE, length);
      service.content().writeTo(to);
      return to.array();
    }
    return encode((Entry.Command) entry);
  }

  /**
   * Decodes an entry.
   *
   * @throws MalformedEntryException if the bytes are not a valid entry
   * @throws UnsupportedEntryException if a newer release wrote the entry; the caller must not skip
   *     it
   */
  public static Entry decode(byte[] entry) throws MalformedEntryException {
    return decode(entry, new Interner());
  }

  /**
   * Decodes an entry like {@link #decode(byte[])}.
   *
   * @param interner deduplicates names and addresses across the records of many entries
   */
  public static Entry decode(byte[] entry, Interner interner) throws MalformedEntryException {
    if (entry.length > MAX_ENTRY_BYTES) {
      throw new MalformedEntryException(
          0, "the log entry has an invalid size of " + entry.length + " bytes");
    }
    return new LogEntryDecoder(entry, interner).decode();
  }

  private static byte[] encode(Entry.Batch batch) {
    BatchBuilder builder = collect(batch.mutations(), batch.timeMs());
    builder.setBasis(batch.basisIndex());
    return builder.encode(batch.ingester(), batch.epoch(), batch.sequence());
  }

  private static BatchBuilder collect(List<Mutation> mutations, long timeMs) {
    BatchBuilder builder = new BatchBuilder();
    builder.setTime(timeMs);
    for (Mutation mutation : mutations) {
      if (!builder.add(mutation)) {
        throw new IllegalArgumentException(
            "a batch of "
                + mutations.size()
                + " mutations does not fit into one log entry; only "
                + builder.mutations()
                + " fit");
      }
    }
    return builder;
  }

  private static byte[] encode(Entry.Restore restore) {
    Entry.RestoreStep step = restore.step();
    if (step instanceof Entry.RestoreStep.Part part) {
      return collect(part.records(), 0).encodePart(restore.request(), part.number());
    }
    Set<Integer> forms = new TreeSet<>();
    if (step instanceof Entry.RestoreStep.End end) {
      end.includedOverrides().forEach(kind -> forms.add(kind.code()));
    }
    ByteBuffer to =
        putUuid(
            allocateEntryBufferWithHeader(forms, RESTORE, 16 + 1 + restoreStepBodySize(step)),
            restore.request());
    if (step instanceof Entry.RestoreStep.Begin begin) {
      to.put((byte) RESTORE_BEGIN).putLong(begin.savedAtMs());
    } else if (step instanceof Entry.RestoreStep.End end) {
      to.put((byte) RESTORE_END).putInt(end.parts()).putLong(end.records()).putLong(end.digest());
    } else {
      to.put((byte) RESTORE_ABANDON);
    }
    return to.array();
  }

  private static int restoreStepBodySize(Entry.RestoreStep step) {
    if (step instanceof Entry.RestoreStep.Begin) {
      return 8;
    }
    return step instanceof Entry.RestoreStep.End ? 4 + 8 + 8 : 0;
  }

  private static byte[] encode(Entry.Command command) {
    Entry.Operation operation = command.operation();
    if (operation instanceof Entry.Operation.Clear clear) {
      Scope scope = clear.scope();
      if (scope != null && scope.kind() != clear.kind()) {
        throw new IllegalArgumentException(
            "cannot clear "
                + clear.kind()
                + " records in "
                + scope
                + ", which holds records of a different kind");
      }
      byte[] name = scope == null ? new byte[0] : encodeUtf8(scope.name());
      int length = 16 + 3 + (scope == null ? 0 : 1 + name.length);
      ByteBuffer to =
          allocateEntryBufferWithHeader(requiredFormatExtensions(clear.kind()), COMMAND, length);
      putUuid(to, command.request()).put((byte) CLEAR).put((byte) clear.kind().code());
      return scope == null ? to.put((byte) 0).array() : putName(to.put((byte) 1), name).array();
    } else if (operation instanceof Entry.Operation.StartFeed start) {
      return encodeStartOrStopCommand(command.request(), START_FEED, start.feed());
    }
    return encodeStartOrStopCommand(
        command.request(), STOP_FEED, ((Entry.Operation.StopFeed) operation).feed());
  }

  private static byte[] encodeStartOrStopCommand(UUID requestId, int operationCode, Feed feed) {
    byte[] name = encodeUtf8(feed.name());
    ByteBuffer to =
        allocateEntryBufferWithHeader(
            requiredFormatExtensions(feed.kind()), COMMAND, 16 + 2 + 1 + name.length);
    putUuid(to, requestId);
    return putName(to.put((byte) operationCode).put((byte) feed.kind().code()), name).array();
  }

  private static ByteBuffer allocateEntryBufferWithHeader(int type, int length) {
    return allocateEntryBufferWithHeader(Set.of(), type, length);
  }

  /**
   * Allocates a buffer for a log entry, and writes the format version, any format extensions and
   * the entry type.
   *
   * @param length the number of bytes to reserve after the entry type
   */
  static ByteBuffer allocateEntryBufferWithHeader(
      Set<Integer> formatExtensions, int type, int length) {
    ByteBuffer to =
        ByteBuffer.allocate(2 + sizeOfFormatExtensionList(formatExtensions.size()) + length);
    if (formatExtensions.isEmpty()) {
      to.put((byte) VERSION);
    } else {
      to.put((byte) VERSION_WITH_FORMS).put((byte) formatExtensions.size());
      formatExtensions.forEach(form -> to.put(form.byteValue()));
    }
    return to.put((byte) type);
  }

  /**
   * Returns the size in bytes of the list of format extensions in a log entry's header. A member
   * must support every listed extension to apply the entry. An empty list is omitted.
   */
  static int sizeOfFormatExtensionList(int extensionCount) {
    return extensionCount == 0 ? 0 : 1 + extensionCount;
  }

  private static Set<Integer> requiredFormatExtensions(Kind kind) {
    return kind.hasOwnEncoding() ? Set.of() : Set.of(kind.code());
  }

  static ByteBuffer putUuid(ByteBuffer to, UUID uuid) {
    return to.putLong(uuid.getMostSignificantBits()).putLong(uuid.getLeastSignificantBits());
  }

  static ByteBuffer putName(ByteBuffer to, byte[] name) {
    return to.put((byte) name.length).put(name);
  }

  static int batchHeaderSize(byte[] proposerName) {
    return MAX_BATCH_HEADER - MAX_MEMBER_BYTES + proposerName.length;
  }

  static byte[] encodeMemberName(String name) {
    byte[] bytes = encodeUtf8(name);
    if (bytes.length == 0 || bytes.length > MAX_MEMBER_BYTES) {
      throw new IllegalArgumentException(
          "a member name must have 1 to " + MAX_MEMBER_BYTES + " bytes, but has " + bytes.length);
    }
    return bytes;
  }

  /** Encodes a name as UTF-8, and rejects a name that would not decode to the same string. */
  static byte[] encodeUtf8(String name) {
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    if (!new String(bytes, StandardCharsets.UTF_8).equals(name)) {
      throw new IllegalArgumentException(
          "the name contains an unpaired surrogate and cannot be encoded as UTF-8");
    }
    return bytes;
  }
}
