package io.ssyncd.bench;

/**
 * Generates session keys that are as long as a typical cookie. All benchmarked products get the
 * same keys. Like the Pound simulator's keys, each key is a prefix followed by a number.
 *
 * @param prefix the part of the key before the number
 */
record SessionKeyGenerator(String prefix) {
  /**
   * The typical length of a session key. The prefix is padded so that the prefix plus a six-digit
   * number has this length.
   */
  static final int LENGTH = 32;

  /** Further keys are longer than {@link #LENGTH}, so a stick table would truncate them. */
  static final int KEYS_PER_PREFIX = 1_000_000;

  /**
   * Returns a generator whose keys consist of {@code unpaddedPrefix}, padding dashes and a number.
   * Use a different prefix to get different keys.
   */
  static SessionKeyGenerator withPaddedPrefix(String unpaddedPrefix) {
    return new SessionKeyGenerator(
        unpaddedPrefix + "-".repeat(LENGTH - 6 - unpaddedPrefix.length()));
  }

  /** Returns whether the key has the padding of a short prefix, which ssyncd's canaries lack. */
  static boolean isPadded(String key) {
    return key.contains("--------");
  }

  String key(int keyNumber) {
    return prefix + keyNumber;
  }
}
