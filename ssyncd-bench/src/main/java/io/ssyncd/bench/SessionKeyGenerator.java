package io.ssyncd.bench;

/**
 * Generates session keys of a typical cookie length, identical for every benchmarked product. A key
 * is a prefix followed by a number, which is also the format of the Pound simulator.
 *
 * @param prefix the part of the key before the number
 */
record SessionKeyGenerator(String prefix) {
  /**
   * The length of a generated key, in characters. A key is a padded prefix followed by a number,
   * and has this length if the number has six digits, as most do.
   */
  static final int LENGTH = 32;

  /**
   * Returns a generator whose keys start with the given name, so that different names yield
   * different keys.
   */
  static SessionKeyGenerator withPrefixPaddedToFixedLength(String name) {
    return new SessionKeyGenerator(name + "-".repeat(LENGTH - 6 - name.length()));
  }

  String key(int number) {
    return prefix + number;
  }
}
