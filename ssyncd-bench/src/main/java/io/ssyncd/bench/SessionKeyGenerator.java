package io.ssyncd.bench;

/**
 * Generates session keys of a typical cookie length, identical for every benchmarked product. A key
 * is a prefix followed by a number, which is also the format of the Pound simulator.
 *
 * @param prefix the part of the key before the number
 */
record SessionKeyGenerator(String prefix) {
  /**
   * The length of a session key whose number has six digits, as most do. The prefix is padded to
   * give this length.
   */
  static final int LENGTH = 32;

  /**
   * Returns a generator whose keys consist of {@code unpaddedPrefix}, padding dashes and a number.
   * Generators with different names produce different keys.
   */
  static SessionKeyGenerator withPrefixPaddedToFixedLength(String unpaddedPrefix) {
    return new SessionKeyGenerator(
        unpaddedPrefix + "-".repeat(LENGTH - 6 - unpaddedPrefix.length()));
  }

  String key(int keyNumber) {
    return prefix + keyNumber;
  }
}
