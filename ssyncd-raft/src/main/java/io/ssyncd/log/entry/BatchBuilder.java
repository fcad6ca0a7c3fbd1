package io.ssyncd.log.entry;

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
import org.jspecify.annotations.Nullable;

/**
 * Collects mutations in order until a size limit is reached, and encodes them as an {@link
 * Entry.Batch}. Any single mutation fits into an empty batch. Not thread-safe; reusable after
 * {@link #clear}.
 */
public final class BatchBuilder {
  private static final int INITIAL_BUFFER_BYTES = 4 * 1024;

  private final int maxBytes;
  private final int maxMutations;
  private final Map<Kind, Map<String, Integer>> scopeIndexes = new EnumMap<>(Kind.class);

  /**
   * The codes of the record kinds and rules in this batch that a member may not know. They are
   * listed in the log entry's header, so that such a member halts instead of skipping the entry.
   */
  private final SortedSet<Integer> forms = new TreeSet<>();

  private int scopeCount;
  private ByteBuffer scopes = ByteBuffer.allocate(256);
  private ByteBuffer mutations = ByteBuffer.allocate(INITIAL_BUFFER_BYTES);
  private int count;
  private long timeMs;
  private long basisIndex = Entry.Batch.NO_BASIS;

  /** Creates a builder with the maximum entry size and mutation count of {@link EntryCodec}. */
  public BatchBuilder() {
    this(EntryCodec.MAX_ENTRY_BYTES, EntryCodec.MAX_MUTATIONS);
  }

  /**
   * Creates a builder with custom limits.
   *
   * @param maxBytes the maximum size of the encoded entry, from {@link EntryCodec#MIN_BATCH_BYTES}
   *     to {@link EntryCodec#MAX_ENTRY_BYTES}
   * @param maxMutations the maximum number of mutations, from 1 to {@link EntryCodec#MAX_MUTATIONS}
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

  /** Dates the next batch or purge, unless the time is 0. Call while this builder is empty. */
  public void setTime(long clusterTimeMs) {
    timeMs = clusterTimeMs;
    if (timeMs != 0) {
      forms.add(EntryCodec.CLUSTER_TIME);
    }
  }

  /** Sets the basis of the next batch. It is encoded only if the batch is dated. */
  public void setBasis(long index) {
    basisIndex = index;
  }

  private int timeBytes(int type) {
    return !forms.contains(EntryCodec.CLUSTER_TIME)
        ? 0
        : (type == EntryCodec.BATCH ? 2 : 1) * Long.BYTES;
  }

  /**
   * Adds a mutation if it fits into the batch.
   *
   * @return false if the batch is full and the mutation was not added
   * @throws IllegalArgumentException if the mutation's farm or table name is invalid; the batch is
   *     then unchanged
   */
  public boolean add(Mutation mutation) {
    if (count == maxMutations) {
      return false;
    }
    // Creating a Scope for each key would dominate the encoding time.
    SessionKey key = keyOf(mutation);
    Kind kind = key == null ? mutation.scope().kind() : key.kind();
    String name = key == null ? mutation.scope().name() : key.scopeName();
    Map<String, Integer> indexesByName =
        scopeIndexes.computeIfAbsent(kind, unused -> new HashMap<>());
    Integer scope = indexesByName.get(name);
    byte[] newName = scope == null ? EntryCodec.encodeUtf8(new Scope(kind, name).name()) : NONE;
    int scopeBytes = scope == null ? 2 + newName.length : 0;
    int mutationBytes = 1 + 2 + encodedRecordOrKeySize(mutation);
    boolean newForm = !kind.hasOwnEncoding() && !forms.contains(kind.code());
    boolean evicts = mutation instanceof Mutation.Delete delete && delete.evicted();
    int formBytes =
        (newForm ? 2 : 0)
            + (evicts && !forms.contains(EntryCodec.EVICTIONS) ? 2 + 2 * Long.BYTES : 0);
    if (size() + formBytes + scopeBytes + mutationBytes > maxBytes) {
      return false;
    }
    if (scope == null) {
      if (scopeCount == EntryCodec.MAX_SCOPES) {
        return false;
      }
      scope = scopeCount++;
      indexesByName.put(name, scope);
      if (newForm) {
        forms.add(kind.code());
      }
      scopes = ensureCapacity(scopes, scopeBytes);
      scopes.put((byte) kind.code()).put((byte) newName.length).put(newName);
    }
    if (evicts) {
      forms.add(EntryCodec.EVICTIONS);
    }
    mutations = ensureCapacity(mutations, mutationBytes);
    writeMutation(mutation, scope, mutations);
    count++;
    return true;
  }

  private static final byte[] NONE = {};

  /** Returns the number of mutations in the batch. */
  public int mutations() {
    return count;
  }

  /** Returns whether the batch has no mutations. */
  public boolean isEmpty() {
    return count == 0;
  }

  /**
   * Returns an upper bound on the size in bytes of the result of {@link #encode}, assuming the
   * longest possible member name.
   */
  public int size() {
    return EntryCodec.MAX_BATCH_HEADER
        + EntryCodec.sizeOfFormatExtensionList(forms.size())
        + timeBytes(EntryCodec.BATCH)
        + scopes.position()
        + mutations.position();
  }

  /** Removes all mutations, so that the builder can be reused. */
  public void clear() {
    scopeIndexes.values().forEach(Map::clear);
    forms.clear();
    scopeCount = 0;
    scopes.clear();
    mutations.clear();
    count = 0;
    timeMs = 0;
    basisIndex = Entry.Batch.NO_BASIS;
  }

  /**
   * Encodes the added mutations as a batch entry. The builder keeps the mutations until {@link
   * #clear}.
   *
   * @param ingester the name of the proposing leader, 1 to {@link EntryCodec#MAX_MEMBER_BYTES}
   *     bytes
   * @param epoch the log index of the {@link Entry.Open} entry with which that leader started its
   *     leadership
   * @param sequence the batch's consecutive number within the epoch, starting at 1
   */
  public byte[] encode(String ingester, long epoch, long sequence) {
    byte[] name = EntryCodec.encodeMemberName(ingester);
    ByteBuffer to =
        allocateEntryBufferWithHeader(EntryCodec.BATCH, EntryCodec.batchHeaderSize(name));
    EntryCodec.putName(to, name).putLong(epoch).putLong(sequence);
    return putMutations(to).array();
  }

  /**
   * Encodes the added mutations, which must all be puts, as one part of a backup restore. The entry
   * stays within this builder's size limit.
   *
   * @param request the ID of the restore
   * @param number the part's consecutive number, starting at 1
   */
  public byte[] encodePart(UUID request, int number) {
    ByteBuffer to = allocateEntryBufferWithHeader(EntryCodec.RESTORE, EntryCodec.PART_HEADER);
    EntryCodec.putUuid(to, request).put((byte) EntryCodec.RESTORE_PART).putInt(number);
    return putMutations(to).array();
  }

  /**
   * Encodes the added mutations, which must all be deletes, as an {@link Entry.Purge} entry.
   *
   * @param last whether this is the final entry of the purge
   */
  public byte[] encodePurge(boolean last) {
    ByteBuffer to = allocateEntryBufferWithHeader(EntryCodec.PURGE, EntryCodec.PURGE_HEADER);
    to.put((byte) (last ? 1 : 0));
    return putMutations(to).putInt(0).array();
  }

  private ByteBuffer putMutations(ByteBuffer to) {
    return to.putShort((short) scopeCount)
        .putShort((short) count)
        .put(scopes.array(), 0, scopes.position())
        .put(mutations.array(), 0, mutations.position());
  }

  /**
   * Allocates a buffer for the complete log entry. Writes the format version, any format extensions
   * and the entry type into the buffer.
   */
  private ByteBuffer allocateEntryBufferWithHeader(int type, int headerBytes) {
    // Subtract the two bytes for the format version and the entry type. They are part of
    // headerBytes, and EntryCodec adds them again.
    int length = headerBytes - 2 + scopes.position() + mutations.position();
    ByteBuffer to = EntryCodec.allocateEntryBufferWithHeader(forms, type, timeBytes(type) + length);
    if (timeBytes(type) > 0) {
      to.putLong(timeMs);
    }
    return timeBytes(type) > Long.BYTES ? to.putLong(basisIndex) : to;
  }

  private static void writeMutation(Mutation mutation, int scopeIndex, ByteBuffer buffer) {
    if (mutation instanceof Mutation.Put put) {
      buffer.put((byte) EntryCodec.PUT).putShort((short) scopeIndex);
      RecordCodec.write(put.session(), buffer);
    } else if (mutation instanceof Mutation.Delete delete) {
      int code = delete.evicted() ? EntryCodec.EVICT : EntryCodec.DELETE;
      buffer.put((byte) code).putShort((short) scopeIndex);
      RecordCodec.writeKey(delete.key(), buffer);
    } else {
      buffer.put((byte) EntryCodec.CLEAR_SCOPE).putShort((short) scopeIndex);
    }
  }

  private static int encodedRecordOrKeySize(Mutation mutation) {
    if (mutation instanceof Mutation.Put put) {
      return RecordCodec.size(put.session());
    }
    return mutation instanceof Mutation.Delete delete ? RecordCodec.keySize(delete.key()) : 0;
  }

  private static @Nullable SessionKey keyOf(Mutation mutation) {
    if (mutation instanceof Mutation.Put put) {
      return put.session().key();
    }
    return mutation instanceof Mutation.Delete delete ? delete.key() : null;
  }

  private static ByteBuffer ensureCapacity(ByteBuffer buffer, int bytes) {
    if (buffer.remaining() >= bytes) {
      return buffer;
    }
    int capacity = Math.max(buffer.capacity() * 2, buffer.position() + bytes);
    return ByteBuffer.allocate(capacity).put(buffer.flip());
  }
}
