package io.ssyncd.table.state;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.io.Checksums;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.UUID;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The time at which an operator cleared or purged one farm, table or map, or cleared a whole record
 * kind. It contains no record keys.
 *
 * <p>In the log, the time travels inside a command's request ID. Applying the command stores the
 * time in {@link ClearOrPurgeTimes}. Ordinary request IDs are version 4 UUIDs. An ID that carries a
 * time is a version 8 UUID with these fields, in order:
 *
 * <ul>
 *   <li>48 bits: {@code atMs}
 *   <li>4 bits: the UUID version, 8
 *   <li>4 bits: zero
 *   <li>8 bits: the record kind
 *   <li>2 bits: the UUID variant, 2
 *   <li>30 bits: random
 *   <li>32 bits: a hash of the name of the farm, table or map
 * </ul>
 *
 * @param atMs milliseconds since 1970
 */
public record ClearOrPurgeWatermark(ClearOrPurgeTarget target, long atMs) {
  private static final Scope NO_FARM = Scope.farm("(purge watermark)");

  /**
   * A placeholder operation for a log command that only replicates the time of a purge. The time is
   * encoded in the command's request ID, but every command must also contain an operation. This one
   * clears a farm that does not exist, so it changes no record.
   */
  public static final Entry.Operation.Clear NO_OP =
      new Entry.Operation.Clear(NO_FARM.kind(), NO_FARM);

  private static final int VERSION = 8;
  private static final long MAX_MS = (1L << 48) - 1;
  private static final long U32 = 0xFFFF_FFFFL;

  /**
   * Identifies the farm, table or map that an operator cleared or purged.
   *
   * @param scopeHash a hash of its name, with the lowest bit set so that the hash is never 0; the
   *     value 0 stands for all records of the kind
   */
  public record ClearOrPurgeTarget(int kindCode, int scopeHash) {
    /**
     * Identifies the records that a clear or purge command affects: one farm, table or map, or all
     * records of the kind if {@code scope} is null.
     */
    public static ClearOrPurgeTarget of(Kind kind, @Nullable Scope scope) {
      if (scope == null) {
        return new ClearOrPurgeTarget(kind.code(), 0);
      }
      int hash = Checksums.crc32c(scope.name().getBytes(StandardCharsets.UTF_8));
      return new ClearOrPurgeTarget(kind.code(), hash | 1);
    }
  }

  /**
   * Clamps {@code atMs} to 48 bits, because the time is replicated inside the UUID that identifies
   * a log command.
   */
  public ClearOrPurgeWatermark {
    atMs = Math.max(0, Math.min(atMs, MAX_MS));
  }

  /** Returns a new request ID that encodes the time and the target of this clear or purge. */
  public UUID encodeAsNewRequestId(RandomGenerator source) {
    long random = source.nextInt(1 << 30);
    return new UUID(
        (atMs << 16) | (VERSION << 12) | target.kindCode(),
        Long.MIN_VALUE | (random << 32) | (target.scopeHash() & U32));
  }

  /**
   * Extracts the time and target of an operator's clear or purge from a log command's request ID.
   * Returns empty if the ID is an ordinary random UUID, which encodes neither.
   */
  static Optional<ClearOrPurgeWatermark> decodeFromRequestId(UUID request) {
    if (request.version() != VERSION) {
      return Optional.empty();
    }
    long high = request.getMostSignificantBits();
    ClearOrPurgeTarget target =
        new ClearOrPurgeTarget((int) (high & 0xFF), (int) request.getLeastSignificantBits());
    return Optional.of(new ClearOrPurgeWatermark(target, high >>> 16));
  }
}
