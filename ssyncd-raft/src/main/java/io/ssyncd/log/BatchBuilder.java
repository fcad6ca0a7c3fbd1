package io.ssyncd.log;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import java.nio.ByteBuffer;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.UUID;

/**
 * Collects mutations, in order, until a batch is full, and encodes them as an {@link Entry.Batch}.
 * Any single mutation fits into an empty batch. Not thread-safe; may be used again after {@link
 * #clear}.
 */
public final class BatchBuilder {
  private static final int FIRST_BYTES = 4 * 1024;

  private final int maxBytes;
  private final int maxMutations;
  private final Map<Kind, Map<String, Integer>> positions = new EnumMap<>(Kind.class);

  /** Codes of the kinds that not every release reads. */
  private final SortedSet<Integer> forms = new TreeSet<>();

  private int scopeCount;
  private ByteBuffer scopes = ByteBuffer.allocate(256);
  private ByteBuffer mutations = ByteBuffer.allocate(FIRST_BYTES);
  private int count;

  /** With the bounds of {@link EntryCodec}. */
  public BatchBuilder() {
    this(EntryCodec.MAX_ENTRY_BYTES, EntryCodec.MAX_MUTATIONS);
  }

  /**
   * With closer bounds.
   *
   * @param maxBytes of a whole entry, {@link EntryCodec#MIN_BATCH_BYTES} to {@link
   *     EntryCodec#MAX_ENTRY_BYTES}
   * @param maxMutations 1 to {@link EntryCodec#MAX_MUTATIONS}
   */
  public BatchBuilder(int maxBytes, int maxMutations) {
    if (maxBytes < EntryCodec.MIN_BATCH_BYTES || maxBytes > EntryCodec.MAX_ENTRY_BYTES) {
      throw new IllegalArgumentException(
          "the batch size limit of " + maxBytes + " bytes is out of range");
    }
    if (maxMutations < 1 || maxMutations > EntryCodec.MAX_MUTATIONS) {
      throw new IllegalArgumentException(
          "the batch limit of " + maxMutations + " mutations is out of range");
    }
    this.maxBytes = maxBytes;
    this.maxMutations = maxMutations;
  }

  /**
   * Takes a mutation, if there is room for it.
   *
   * @return false if the batch is full: nothing was taken
   * @throws IllegalArgumentException if its farm or table has no lawful name; nothing was taken
   */
  public boolean add(Mutation mutation) {
    if (count == maxMutations) {
      return false;
    }
    Kind kind = kindOf(mutation);
    String name = nameOf(mutation);
    Map<String, Integer> known = positions.computeIfAbsent(kind, unused -> new HashMap<>());
    Integer scope = known.get(name);
    byte[] newName = scope == null ? EntryCodec.utf8(new Scope(kind, name).name()) : NONE;
    int scopeBytes = scope == null ? 2 + newName.length : 0;
    int mutationBytes = 1 + 2 + bodySize(mutation);
    boolean newForm = !kind.isReadByAll() && !forms.contains(kind.code());
    int formBytes = newForm ? 2 : 0;
    if (size() + formBytes + scopeBytes + mutationBytes > maxBytes) {
      return false;
    }
    if (scope == null) {
      if (scopeCount == EntryCodec.MAX_SCOPES) {
        return false;
      }
      scope = scopeCount++;
      known.put(name, scope);
      if (newForm) {
        forms.add(kind.code());
      }
      scopes = withRoom(scopes, scopeBytes);
      scopes.put((byte) kind.code()).put((byte) newName.length).put(newName);
    }
    mutations = withRoom(mutations, mutationBytes);
    write(mutation, scope, mutations);
    count++;
    return true;
  }

  private static final byte[] NONE = {};

  /** How many mutations were taken. */
  public int mutations() {
    return count;
  }

  /** Whether none was. */
  public boolean isEmpty() {
    return count == 0;
  }

  /** The most bytes that {@link #encode} would make of them, with the longest ingester's name. */
  public int size() {
    return EntryCodec.MAX_BATCH_HEADER
        + EntryCodec.formBytes(forms.size())
        + scopes.position()
        + mutations.position();
  }

  /** Forgets what was taken. */
  public void clear() {
    positions.values().forEach(Map::clear);
    forms.clear();
    scopeCount = 0;
    scopes.clear();
    mutations.clear();
    count = 0;
  }

  /**
   * The batch of what was taken; the builder keeps it, until {@link #clear}.
   *
   * @param ingester the member that proposes, 1 to {@link EntryCodec#MAX_MEMBER_BYTES} bytes
   * @param epoch log index of its OPEN
   * @param sequence 1 for the first batch of an epoch, then without gaps
   */
  public byte[] encode(String ingester, long epoch, long sequence) {
    byte[] name = EntryCodec.memberName(ingester);
    return begin(EntryCodec.BATCH, EntryCodec.batchHeader(name))
        .put((byte) name.length)
        .put(name)
        .putLong(epoch)
        .putLong(sequence)
        .putShort((short) scopeCount)
        .putShort((short) count)
        .put(scopes.array(), 0, scopes.position())
        .put(mutations.array(), 0, mutations.position())
        .array();
  }

  /**
   * What was taken, which must be puts, as a part of a restore; at most as large as {@link #encode}
   * would make it.
   *
   * @param request names the restore
   * @param number 1 for the first part, then without gaps
   */
  public byte[] encodePart(UUID request, int number) {
    return begin(EntryCodec.RESTORE, EntryCodec.PART_HEADER)
        .putLong(request.getMostSignificantBits())
        .putLong(request.getLeastSignificantBits())
        .put((byte) EntryCodec.RESTORE_PART)
        .putInt(number)
        .putShort((short) scopeCount)
        .putShort((short) count)
        .put(scopes.array(), 0, scopes.position())
        .put(mutations.array(), 0, mutations.position())
        .array();
  }

  /**
   * What was taken, which must be deletes, as a step of a purge.
   *
   * @param padding bytes that mean nothing, behind them; together at most {@link
   *     EntryCodec#MAX_ENTRY_BYTES}
   * @param last whether it ends the purge
   */
  public byte[] encodePurge(int padding, boolean last) {
    int length = EntryCodec.PURGE_HEADER + EntryCodec.formBytes(forms.size());
    length += scopes.position() + mutations.position() + padding;
    if (padding < 0 || length > EntryCodec.MAX_ENTRY_BYTES) {
      throw new IllegalArgumentException(
          "a log entry that purges records cannot be padded to " + length + " bytes");
    }
    return begin(EntryCodec.PURGE, EntryCodec.PURGE_HEADER + padding)
        .put((byte) (last ? 1 : 0))
        .putShort((short) scopeCount)
        .putShort((short) count)
        .put(scopes.array(), 0, scopes.position())
        .put(mutations.array(), 0, mutations.position())
        .putInt(padding)
        .array();
  }

  /** An entry up to its type; what is behind that has a header, scopes and mutations. */
  private ByteBuffer begin(int type, int header) {
    // The header counts version and type, which begin() adds.
    int length = header - 2 + scopes.position() + mutations.position();
    return EntryCodec.begin(forms, type, length);
  }

  private static void write(Mutation mutation, int scope, ByteBuffer to) {
    if (mutation instanceof Mutation.Put put) {
      to.put((byte) EntryCodec.PUT).putShort((short) scope);
      RecordCodec.write(put.session(), to);
    } else if (mutation instanceof Mutation.Delete delete) {
      to.put((byte) EntryCodec.DELETE).putShort((short) scope);
      RecordCodec.writeKey(delete.key(), to);
    } else {
      to.put((byte) EntryCodec.CLEAR_SCOPE).putShort((short) scope);
    }
  }

  private static int bodySize(Mutation mutation) {
    if (mutation instanceof Mutation.Put put) {
      return RecordCodec.size(put.session());
    }
    return mutation instanceof Mutation.Delete delete ? RecordCodec.keySize(delete.key()) : 0;
  }

  private static Kind kindOf(Mutation mutation) {
    if (mutation instanceof Mutation.ClearScope clear) {
      return clear.scope().kind();
    }
    return keyOf(mutation).kind();
  }

  /** Without making a {@link Scope}: that would cost more than all the rest. */
  private static String nameOf(Mutation mutation) {
    if (mutation instanceof Mutation.ClearScope clear) {
      return clear.scope().name();
    }
    return keyOf(mutation).scopeName();
  }

  private static SessionKey keyOf(Mutation mutation) {
    return mutation instanceof Mutation.Put put
        ? put.session().key()
        : ((Mutation.Delete) mutation).key();
  }

  private static ByteBuffer withRoom(ByteBuffer buffer, int bytes) {
    if (buffer.remaining() >= bytes) {
      return buffer;
    }
    int capacity = Math.max(buffer.capacity() * 2, buffer.position() + bytes);
    return ByteBuffer.allocate(capacity).put(buffer.flip());
  }
}
