package io.ssyncd.node.diff.internal;

import io.ssyncd.log.io.DataEncoder;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.UUID;

/**
 * A request that one member sends to another while comparing their replicated state. It is encoded
 * as follows:
 *
 * <ul>
 *   <li>the format version (1 byte)
 *   <li>the request type (1 byte)
 *   <li>the comparison ID (16 bytes)
 *   <li>the fields of that request type; strings use {@link DataOutputStream#writeUTF}
 * </ul>
 */
sealed interface DiffRequest {
  /**
   * The version of the wire format. Increase it for any change; members reject unknown versions.
   */
  byte VERSION = 1;

  /**
   * Returns the ID of the comparison. The Raft log entry at which both members copy their state for
   * the comparison has the same ID.
   */
  UUID comparisonId();

  /**
   * Tells a member to copy its replicated state when it applies the Raft log entry that has this
   * comparison's ID. Both compared members thus copy their state at the same log index.
   */
  record PrepareComparison(UUID comparisonId) implements DiffRequest {}

  /**
   * Requests the record count and digest of each farm, table and map.
   *
   * @param offset the number of results already received
   */
  record GetScopeDigests(UUID comparisonId, int offset) implements DiffRequest {}

  /** Requests the digests of the hash buckets of one farm, table or map. */
  record GetBucketDigests(UUID comparisonId, Scope scope, int bucketCount) implements DiffRequest {}

  /**
   * Requests the records of one hash bucket.
   *
   * @param offset the number of records already received
   */
  record GetBucketRecords(UUID comparisonId, Scope scope, int bucketCount, int bucket, int offset)
      implements DiffRequest {}

  /**
   * Ends the comparison, so that the receiving member can discard the copy of its replicated state
   * that it made for the comparison.
   */
  record EndComparison(UUID comparisonId) implements DiffRequest {}

  default byte[] encode() {
    return DataEncoder.encode(this::writeTo);
  }

  private void writeTo(DataOutputStream to) throws IOException {
    to.writeByte(VERSION);
    to.writeByte(typeCode());
    to.writeLong(comparisonId().getMostSignificantBits());
    to.writeLong(comparisonId().getLeastSignificantBits());
    if (this instanceof GetScopeDigests summary) {
      to.writeInt(summary.offset());
    } else if (this instanceof GetBucketDigests buckets) {
      writeScope(buckets.scope(), to);
      to.writeInt(buckets.bucketCount());
    } else if (this instanceof GetBucketRecords records) {
      writeScope(records.scope(), to);
      to.writeInt(records.bucketCount());
      to.writeInt(records.bucket());
      to.writeInt(records.offset());
    }
  }

  private int typeCode() {
    return this instanceof PrepareComparison
        ? 1
        : this instanceof GetScopeDigests
            ? 2
            : this instanceof GetBucketDigests ? 3 : this instanceof GetBucketRecords ? 4 : 5;
  }

  static void writeScope(Scope scope, DataOutputStream to) throws IOException {
    to.writeByte(scope.kind().code());
    to.writeUTF(scope.name());
  }

  static Scope readScope(DataInputStream from) throws IOException {
    int code = from.readByte();
    for (Kind kind : Kind.values()) {
      if (kind.code() == code) {
        return new Scope(kind, from.readUTF());
      }
    }
    throw new IllegalArgumentException(
        "the comparison request has the unknown record kind " + code);
  }

  /**
   * Parses a request from wire format.
   *
   * @throws IllegalArgumentException if the bytes are malformed or have an unsupported version
   */
  static DiffRequest decode(byte[] bytes) {
    try (DataInputStream from = new DataInputStream(new ByteArrayInputStream(bytes))) {
      int version = from.readByte();
      if (version != VERSION) {
        throw new IllegalArgumentException(
            "the comparison request has the unsupported version " + version);
      }
      int step = from.readByte();
      UUID request = new UUID(from.readLong(), from.readLong());
      return switch (step) {
        case 1 -> new PrepareComparison(request);
        case 2 -> new GetScopeDigests(request, from.readInt());
        case 3 -> new GetBucketDigests(request, readScope(from), from.readInt());
        case 4 ->
            new GetBucketRecords(
                request, readScope(from), from.readInt(), from.readInt(), from.readInt());
        case 5 -> new EndComparison(request);
        default ->
            throw new IllegalArgumentException(
                "the comparison request has the unknown step " + step);
      };
    } catch (IOException e) {
      throw new IllegalArgumentException(
          "the comparison request of " + bytes.length + " bytes is malformed: " + e, e);
    }
  }
}
