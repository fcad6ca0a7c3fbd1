package io.ssyncd.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Random;
import org.junit.jupiter.api.Test;

class HashTest {
  private static final long SEED = 19;

  @Test
  void opensslHashesMatchJdkHashes() throws Exception {
    MessageDigest openssl = NativeSha256.tryCreate();
    assumeTrue(openssl != null, "OpenSSL is installed");
    MessageDigest jdk = MessageDigest.getInstance("SHA-256");
    Random random = new Random(SEED);
    for (int i = 0; i < 200; i++) {
      for (int pieces = random.nextInt(4); pieces > 0; pieces--) {
        byte[] bytes = new byte[random.nextInt(200_000)];
        random.nextBytes(bytes);
        int from = random.nextInt(bytes.length + 1);
        ByteBuffer piece = ByteBuffer.wrap(bytes, from, bytes.length - from);
        openssl.update(piece.duplicate());
        jdk.update(piece);
      }
      openssl.update((byte) i);
      jdk.update((byte) i);
      assertThat(openssl.digest()).as("seed %s, round %s", SEED, i).isEqualTo(jdk.digest());
    }
  }

  @Test
  void formatsHashLikeSha256sum() {
    assertThat(Hash.of(new byte[0]))
        .hasToString("e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
  }
}
