package io.ssyncd.table.packed;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.security.SecureRandom;

/**
 * The keyed hash function SipHash-1-3 (Aumasson and Bernstein, 2012). Clients choose their session
 * keys, so they could try to cause hash collisions. They cannot find collisions without knowing
 * this function's secret key.
 */
final class SipHash implements PackedMap.KeyHasher {
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  /** The shared instance, whose key is chosen randomly once per process. */
  static final SipHash RANDOMLY_KEYED = withRandomKey();

  private final long k0;
  private final long k1;

  SipHash(long k0, long k1) {
    this.k0 = k0;
    this.k1 = k1;
  }

  private static SipHash withRandomKey() {
    SecureRandom random = new SecureRandom();
    return new SipHash(random.nextLong(), random.nextLong());
  }

  @Override
  public long hash(byte[] from, int offset, int length) {
    long v0 = k0 ^ 0x736F_6D65_7073_6575L;
    long v1 = k1 ^ 0x646F_7261_6E64_6F6DL;
    long v2 = k0 ^ 0x6C79_6765_6E65_7261L;
    long v3 = k1 ^ 0x7465_6462_7974_6573L;
    int at = offset;
    int end = offset + length;
    // SipHash-1-3 runs one round per word, where the last word includes the length, and then three
    // finalisation rounds.
    int rounds = length / Long.BYTES + 1 + 3;
    for (int round = 0; round < rounds; round++) {
      long word = 0;
      if (round < rounds - 4) {
        word = (long) LONG.get(from, at);
        at += Long.BYTES;
      } else if (round == rounds - 4) {
        word = (long) length << 56;
        for (int shift = 0; at < end; shift += 8) {
          word |= (from[at++] & 0xFFL) << shift;
        }
      } else if (round == rounds - 3) {
        v2 ^= 0xFF;
      }
      v3 ^= word;
      v0 += v1;
      v2 += v3;
      v1 = Long.rotateLeft(v1, 13) ^ v0;
      v3 = Long.rotateLeft(v3, 16) ^ v2;
      v0 = Long.rotateLeft(v0, 32) + v3;
      v2 += v1;
      v3 = Long.rotateLeft(v3, 21) ^ v0;
      v1 = Long.rotateLeft(v1, 17) ^ v2;
      v2 = Long.rotateLeft(v2, 32);
      v0 ^= word;
    }
    return v0 ^ v1 ^ v2 ^ v3;
  }
}
