package io.ssyncd.data.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;

@EnabledOnOs(architectures = {"amd64", "aarch64"})
class NativeAesGcmTest {
  private static final String GCM = "AES/GCM/NoPadding";
  private static final int HEADER_BYTES = 5;
  private static final int TAG_BYTES = 16;
  private static final int[] LENGTHS = {0, 1, 16_385, 4_095, 4_096, 16_624, 16_625, 20_000};

  @BeforeAll
  static void install() {
    assertThat(NativeAesGcm.install()).isTrue();
  }

  @Test
  void givesTheSameResultsAsTheJdk() throws GeneralSecurityException {
    Cipher cipher = Cipher.getInstance(GCM);
    for (int length : LENGTHS) {
      byte[] plain = new byte[length];
      for (int i = 0; i < length; i++) {
        plain[i] = (byte) (i % 251);
      }
      byte[] expected =
          process(Cipher.getInstance(GCM, "SunJCE"), Cipher.ENCRYPT_MODE, length, plain);

      assertThat(process(cipher, Cipher.ENCRYPT_MODE, length, plain)).isEqualTo(expected);
      assertThat(process(cipher, Cipher.DECRYPT_MODE, length, expected)).isEqualTo(plain);
    }
    assertThat(cipher.getProvider()).isInstanceOf(NativeAesGcm.class);
  }

  @Test
  void rejectsDamagedRecords() throws GeneralSecurityException {
    for (int length : LENGTHS) {
      Cipher cipher = Cipher.getInstance(GCM);
      byte[] encrypted = process(cipher, Cipher.ENCRYPT_MODE, 0, new byte[length]);
      encrypted[length / 2] ^= 1;

      assertThatThrownBy(() -> process(cipher, Cipher.DECRYPT_MODE, 0, encrypted))
          .isInstanceOf(AEADBadTagException.class);
    }
  }

  @Test
  void allocatesNoDirectBufferPerRecord() throws GeneralSecurityException {
    Cipher cipher = Cipher.getInstance(GCM);
    int records = 100;
    long before = countBuffers();
    for (int i = 0; i < records; i++) {
      process(cipher, Cipher.ENCRYPT_MODE, i, new byte[16_384]);
    }
    assertThat(countBuffers() - before).isLessThan(records);
  }

  private static long countBuffers() {
    return ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
        .mapToLong(BufferPoolMXBean::getCount)
        .sum();
  }

  /** Encrypts or decrypts a record in place, as the JDK's TLS implementation does. */
  private static byte[] process(Cipher cipher, int mode, int nonce, byte[] data)
      throws GeneralSecurityException {
    cipher.init(
        mode,
        new SecretKeySpec(new byte[16], "AES"),
        new GCMParameterSpec(TAG_BYTES * Byte.SIZE, ByteBuffer.allocate(12).putInt(nonce).array()));
    cipher.updateAAD(new byte[HEADER_BYTES]);
    byte[] bytes = new byte[HEADER_BYTES + data.length + TAG_BYTES];
    System.arraycopy(data, 0, bytes, HEADER_BYTES, data.length);
    ByteBuffer output = ByteBuffer.wrap(bytes).position(HEADER_BYTES);
    cipher.doFinal(ByteBuffer.wrap(bytes, HEADER_BYTES, data.length), output);
    return Arrays.copyOfRange(bytes, HEADER_BYTES, output.position());
  }
}
