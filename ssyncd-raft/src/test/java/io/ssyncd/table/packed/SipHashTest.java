package io.ssyncd.table.packed;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SipHashTest {
  /**
   * The expected hashes come from CPython 3.11 with {@code PYTHONHASHSEED=0}, which hashes bytes
   * with SipHash and an all-zero key.
   */
  @ParameterizedTest
  @CsvSource({
    "1, 68a914128e01e473",
    "7, 2f098ab0c751325a",
    "8, ead411e67ebe2eea",
    "15, f30eb725bb91c9ea",
    "16, 8972188433a5c5b7",
    "41, 908a3a97a6d37669"
  })
  void hashOfArraySliceMatchesReferenceValue(int length, String expected) {
    byte[] bytes = new byte[length + 5];
    for (int i = 0; i < length; i++) {
      bytes[3 + i] = (byte) i;
    }
    assertThat(new SipHash(0, 0).hash(bytes, 3, length))
        .isEqualTo(Long.parseUnsignedLong(expected, 16));
  }
}
