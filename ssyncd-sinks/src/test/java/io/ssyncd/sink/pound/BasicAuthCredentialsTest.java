package io.ssyncd.sink.pound;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BasicAuthCredentialsTest {
  private static boolean isCredentials(String key) {
    return BasicAuthCredentials.looksLikeCredentials(Bytes.utf8(key));
  }

  @ParameterizedTest
  @ValueSource(strings = {"carol:pa55", "a:", "jörg:geheim", "a:b:c", "ab:de"})
  void recognisesBase64CredentialsOfAnyLength(String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    assertThat(isCredentials(Base64.getEncoder().encodeToString(bytes))).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "10.0.0.7", "abc123", "carol:pa55", "4bf92f3577b34da6", "c2Vzc2lvbg=="})
  void doesNotMistakeOtherKeysForCredentials(String key) {
    assertThat(isCredentials(key)).isFalse();
  }

  /**
   * Keys that look like credentials are hidden from operators, so a false positive would make an
   * ordinary session harder to find.
   */
  @Test
  void doesNotMistakeRandomSessionIdsForCredentials() {
    Random random = new Random(13);
    String letters = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    for (int i = 0; i < 100_000; i++) {
      StringBuilder id = new StringBuilder();
      random.ints(24, 0, letters.length()).forEach(at -> id.append(letters.charAt(at)));
      assertThat(isCredentials(id.toString())).as(id.toString()).isFalse();
    }
  }
}
