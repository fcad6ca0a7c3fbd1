package io.ssyncd.table.state;

import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/**
 * Computes the digest that members compare to detect diverged state: the sum, modulo 2^64, of the
 * hashes of all records. A sum is independent of order, and deleting a record subtracts its hash.
 *
 * <p>A record's hash covers its kind, the name of its farm, table or map, and its {@link
 * RecordCodec} encoding. The input is consumed in zero-padded, little-endian 8-byte words: {@code h
 * = rotl(h ^ w * A, 29) * B; h ^= h >>> 32}. Each step is invertible, so inputs that differ in one
 * word never collide. The initial state includes the length, and two final multiplications mix the
 * last word.
 *
 * <p>The digest of the whole state also covers metadata: the {@link TableView#epoch}, the last
 * batch's sequence number, the member whose changes are accepted, the farms and record kinds that
 * were started or stopped, and the remembered request IDs.
 *
 * <p>The digest detects accidents such as bugs, disk errors and lost batches. It does not resist
 * deliberate collisions.
 *
 * <p>Different releases compare digests, so any change requires a new log entry version.
 * Thread-safe.
 */
public final class TableDigest {
  private static final VarHandle WORD =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  /**
   * The multiplicative hashing constant: 2^64 divided by the golden ratio, rounded to an odd
   * number.
   */
  private static final long A = 0x9E37_79B9_7F4A_7C15L;

  private static final long B = 0xD1B5_4A32_D192_ED03L;
  private static final long C = 0xBF58_476D_1CE4_E5B9L;
  private static final long D = 0x94D0_49BB_1331_11EBL;

  static long hashSeedFor(Scope scope) {
    byte[] name = scope.name().getBytes(StandardCharsets.UTF_8);
    return hash(scope.kind().code(), name, name.length);
  }

  static long hash(long seed, byte[] bytes, int length) {
    return hash(seed, bytes, 0, length);
  }

  static long hash(long seed, byte[] bytes, int offset, int length) {
    long h = finalizeHash(seed + length * A);
    int at = offset;
    int end = offset + length;
    for (; at + 8 <= end; at += 8) {
      h = mixWordIntoHash(h, (long) WORD.get(bytes, at));
    }
    if (at < end) {
      long rest = 0;
      for (int shift = 0; at < end; at++, shift += 8) {
        rest |= (bytes[at] & 0xFFL) << shift;
      }
      h = mixWordIntoHash(h, rest);
    }
    return finalizeHash(h);
  }

  /**
   * Formats a digest as 16 hexadecimal digits, the form shown to operators and sent to other
   * members.
   */
  static String toHex(long digest) {
    return HexFormat.of().toHexDigits(digest);
  }

  private static long mixWordIntoHash(long hashState, long word) {
    long next = Long.rotateLeft(hashState ^ (word * A), 29) * B;
    return next ^ (next >>> 32);
  }

  private static long finalizeHash(long hashState) {
    long x = (hashState ^ (hashState >>> 30)) * C;
    x = (x ^ (x >>> 27)) * D;
    return x ^ (x >>> 31);
  }
}
