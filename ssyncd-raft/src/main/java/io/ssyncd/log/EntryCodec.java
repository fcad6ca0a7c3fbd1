package io.ssyncd.log;

import io.ssyncd.session.Feed;
import io.ssyncd.session.Interner;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.UUID;

/**
 * {@link Entry} as bytes. Big-endian; names are UTF-8 behind a byte that counts them:
 *
 * <pre>
 * entry:     version u8 = 1 | type u8 | by type, see below
 *            version u8 = 2 | n u8, form u8[n], n at least 1 | type u8 | by type
 * OPEN 1     ingester name | request u64 u64
 * BATCH 2    ingester name | epoch i64 | sequence i64 | s u16 | m u16 | scope[s] | mutation[m]
 * COMMAND 3  request u64 u64 | operation
 * MARK 4     request u64 u64
 * RESTORE 5  request u64 u64 | step
 * PURGE 6    last u8 (0 or 1) | s u16 | m u16 | scope[s] | mutation[m], which are deletes
 *            | p u32 | zero[p]
 * SERVICE 7  content to the end                   (version 2 alone)
 * scope:     kind u8 | name
 * mutation:  what u8 (1 put, 2 delete, 3 clear scope) | position of its scope u16
 *            | put: record | delete: key             (both as {@link RecordCodec} has them)
 * operation: 1 start, 2 stop: kind u8 | name of the feed
 *            3 clear: kind u8 | 0 u8, or 1 u8 and the scope's name
 * step:      1 begin: savedAtMs i64
 *            2 part: number u32 | s u16 | m u16 | scope[s] | mutation[m], which are puts
 *            3 end: parts u32 | records i64 | digest u64
 *            4 abandon
 * </pre>
 *
 * <p>Every length is checked against its bound and against the bytes that are there, before
 * anything is allocated for it; an entry ends where its last field does.
 *
 * <p>A form is what a member has to know to apply the entry: the code of a {@link Kind} that is not
 * {@linkplain Kind#isReadByAll read by all}, or that of a state machine beside the table, from
 * {@link #FIRST_SERVICE} on. An entry that has any names them all at its head, so that a member
 * that lacks one halts and says which ({@link UnsupportedEntryException}), instead of taking the
 * entry for a malformed one, which it would skip while others apply it. No entry is proposed before
 * all members can read its forms. Whatever else changes these bytes gets a new version or type.
 */
public final class EntryCodec {
  /** Of entries that every release reads. */
  public static final int VERSION = 1;

  /** Of entries that name forms, and the newest that this release reads. */
  public static final int VERSION_WITH_FORMS = 2;

  /** The least code of a state machine beside the table; those below are of kinds. */
  public static final int FIRST_SERVICE = 128;

  /** The longest entry. The log takes 160 KB; its readers buffer twice that. */
  public static final int MAX_ENTRY_BYTES = 128 * 1024;

  /** The most mutations of a batch. */
  public static final int MAX_MUTATIONS = 4096;

  /** The most farms and tables of a batch. */
  public static final int MAX_SCOPES = 512;

  /** The longest name of a member. */
  public static final int MAX_MEMBER_BYTES = 255;

  static final int OPEN = 1;
  static final int BATCH = 2;
  static final int COMMAND = 3;
  static final int MARK = 4;
  static final int RESTORE = 5;
  static final int PURGE = 6;
  static final int SERVICE = 7;

  static final int RESTORE_BEGIN = 1;
  static final int RESTORE_PART = 2;
  static final int RESTORE_END = 3;
  static final int RESTORE_ABANDON = 4;

  static final int PUT = 1;
  static final int DELETE = 2;
  static final int CLEAR_SCOPE = 3;

  static final int START_FEED = 1;
  static final int STOP_FEED = 2;
  static final int CLEAR = 3;

  /** A batch before its scopes, with the longest name of an ingester. */
  static final int MAX_BATCH_HEADER = 2 + 1 + MAX_MEMBER_BYTES + 8 + 8 + 2 + 2;

  /** A part of a restore before its scopes. */
  static final int PART_HEADER = 2 + 16 + 1 + 4 + 2 + 2;

  /** A step of a purge without its scopes, mutations and padding. */
  static final int PURGE_HEADER = 2 + 1 + 2 + 2 + 4;

  /** What a batch needs to hold any one mutation. */
  public static final int MIN_BATCH_BYTES =
      MAX_BATCH_HEADER + 2 + Scope.MAX_TABLE_BYTES + 3 + RecordCodec.MAX_RECORD_BYTES;

  /** The most that one entry tells a state machine beside the table. */
  public static final int MAX_SERVICE_BYTES = MAX_ENTRY_BYTES - 4;

  private EntryCodec() {}

  /** The forms that an entry names, see above; none of one that every release reads. */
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
   * An entry as bytes, at most {@link #MAX_ENTRY_BYTES}.
   *
   * @throws IllegalArgumentException if a bound is passed, or a name is none
   */
  public static byte[] encode(Entry entry) {
    if (entry instanceof Entry.Batch batch) {
      return encode(batch);
    } else if (entry instanceof Entry.Open open) {
      byte[] name = memberName(open.ingester());
      ByteBuffer to = begin(OPEN, 1 + name.length + 16);
      return putUuid(putName(to, name), open.request()).array();
    } else if (entry instanceof Entry.Mark mark) {
      return putUuid(begin(MARK, 16), mark.request()).array();
    } else if (entry instanceof Entry.Restore restore) {
      return encode(restore);
    } else if (entry instanceof Entry.Purge purge) {
      return encode(purge);
    } else if (entry instanceof Entry.Service service) {
      int length = service.content().length();
      if (length > MAX_SERVICE_BYTES) {
        throw new IllegalArgumentException(
            "a state machine's log entry of " + length + " bytes exceeds the size limit");
      }
      ByteBuffer to = begin(Set.of(service.service()), SERVICE, length);
      service.content().writeTo(to);
      return to.array();
    }
    return encode((Entry.Command) entry);
  }

  /**
   * The entry that the bytes stand for.
   *
   * @throws MalformedEntryException if they stand for none
   * @throws UnsupportedEntryException if a newer release wrote them; must not be skipped
   */
  public static Entry decode(byte[] entry) throws MalformedEntryException {
    return decode(entry, new Interner());
  }

  /**
   * As {@link #decode(byte[])}.
   *
   * @param interner shares names and addresses among the records of many entries
   */
  public static Entry decode(byte[] entry, Interner interner) throws MalformedEntryException {
    if (entry.length > MAX_ENTRY_BYTES) {
      throw new MalformedEntryException(
          0, "the log entry has an invalid size of " + entry.length + " bytes");
    }
    return new EntryDecoder(entry, interner).decode();
  }

  private static byte[] encode(Entry.Batch batch) {
    BatchBuilder builder = new BatchBuilder();
    for (Mutation mutation : batch.mutations()) {
      if (!builder.add(mutation)) {
        throw new IllegalArgumentException(
            "a batch of "
                + batch.mutations().size()
                + " mutations does not fit into one log entry; only "
                + builder.mutations()
                + " fit");
      }
    }
    return builder.encode(batch.ingester(), batch.epoch(), batch.sequence());
  }

  private static byte[] encode(Entry.Purge purge) {
    BatchBuilder builder = new BatchBuilder();
    for (Mutation delete : purge.deletes()) {
      if (!builder.add(delete)) {
        throw new IllegalArgumentException(
            "one step of a purge deletes more records than fit into one log entry");
      }
    }
    return builder.encodePurge(purge.padding(), purge.last());
  }

  private static byte[] encode(Entry.Restore restore) {
    Entry.RestoreStep step = restore.step();
    if (step instanceof Entry.RestoreStep.Part part) {
      BatchBuilder builder = new BatchBuilder();
      for (Mutation record : part.records()) {
        if (!builder.add(record)) {
          throw new IllegalArgumentException(
              "a backup is restored in parts, and one part has more records than fit into one log"
                  + " entry");
        }
      }
      return builder.encodePart(restore.request(), part.number());
    }
    ByteBuffer to = putUuid(begin(RESTORE, 16 + 1 + restSize(step)), restore.request());
    if (step instanceof Entry.RestoreStep.Begin begin) {
      to.put((byte) RESTORE_BEGIN).putLong(begin.savedAtMs());
    } else if (step instanceof Entry.RestoreStep.End end) {
      to.put((byte) RESTORE_END).putInt(end.parts()).putLong(end.records()).putLong(end.digest());
    } else {
      to.put((byte) RESTORE_ABANDON);
    }
    return to.array();
  }

  private static int restSize(Entry.RestoreStep step) {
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
      byte[] name = scope == null ? new byte[0] : utf8(scope.name());
      int length = 16 + 3 + (scope == null ? 0 : 1 + name.length);
      ByteBuffer to = begin(forms(clear.kind()), COMMAND, length);
      putUuid(to, command.request()).put((byte) CLEAR).put((byte) clear.kind().code());
      return scope == null ? to.put((byte) 0).array() : putName(to.put((byte) 1), name).array();
    } else if (operation instanceof Entry.Operation.StartFeed start) {
      return encode(command.request(), START_FEED, start.feed());
    }
    return encode(command.request(), STOP_FEED, ((Entry.Operation.StopFeed) operation).feed());
  }

  private static byte[] encode(UUID request, int operation, Feed feed) {
    byte[] name = utf8(feed.name());
    ByteBuffer to = begin(forms(feed.kind()), COMMAND, 16 + 2 + 1 + name.length);
    putUuid(to, request);
    return putName(to.put((byte) operation).put((byte) feed.kind().code()), name).array();
  }

  private static ByteBuffer begin(int type, int length) {
    return begin(Set.of(), type, length);
  }

  /** An entry up to its type, with room for {@code length} bytes more. */
  static ByteBuffer begin(Set<Integer> forms, int type, int length) {
    ByteBuffer to = ByteBuffer.allocate(2 + formBytes(forms.size()) + length);
    if (forms.isEmpty()) {
      to.put((byte) VERSION);
    } else {
      to.put((byte) VERSION_WITH_FORMS).put((byte) forms.size());
      forms.forEach(form -> to.put(form.byteValue()));
    }
    return to.put((byte) type);
  }

  /** How much longer an entry is that names so many forms. */
  static int formBytes(int forms) {
    return forms == 0 ? 0 : 1 + forms;
  }

  private static Set<Integer> forms(Kind kind) {
    return kind.isReadByAll() ? Set.of() : Set.of(kind.code());
  }

  private static ByteBuffer putUuid(ByteBuffer to, UUID uuid) {
    return to.putLong(uuid.getMostSignificantBits()).putLong(uuid.getLeastSignificantBits());
  }

  private static ByteBuffer putName(ByteBuffer to, byte[] name) {
    return to.put((byte) name.length).put(name);
  }

  static int batchHeader(byte[] ingester) {
    return MAX_BATCH_HEADER - MAX_MEMBER_BYTES + ingester.length;
  }

  static byte[] memberName(String name) {
    byte[] bytes = utf8(name);
    if (bytes.length == 0 || bytes.length > MAX_MEMBER_BYTES) {
      throw new IllegalArgumentException(
          "a member name must have 1 to " + MAX_MEMBER_BYTES + " bytes, but has " + bytes.length);
    }
    return bytes;
  }

  /** The bytes of a name that reads the same when it comes back. */
  static byte[] utf8(String name) {
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    if (!new String(bytes, StandardCharsets.UTF_8).equals(name)) {
      throw new IllegalArgumentException(
          "the name contains an unpaired surrogate and cannot be encoded as UTF-8");
    }
    return bytes;
  }
}
