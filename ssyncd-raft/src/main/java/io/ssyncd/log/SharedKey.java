package io.ssyncd.log;

import io.ssyncd.log.io.DiskErrors;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.security.InvalidKeyException;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Set;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * A pre-shared secret with which members authenticate each other. Only HMAC values leave this
 * object; the secret never appears in a message or log. Immutable.
 */
public final class SharedKey {
  /**
   * The minimum key length, which is the number of characters that {@code openssl rand -hex 16}
   * prints.
   *
   * @hidden
   */
  public static final int MIN_BYTES = 32;

  /**
   * The maximum key length in bytes.
   *
   * @hidden
   */
  public static final int MAX_BYTES = 4096;

  /**
   * The length in bytes of the HMAC that {@link #proof} returns.
   *
   * @hidden
   */
  public static final int PROOF_BYTES = 32;

  private static final String ALGORITHM = "HmacSHA256";
  private static final Set<PosixFilePermission> OWNER_PERMISSIONS =
      Set.of(
          PosixFilePermission.OWNER_READ,
          PosixFilePermission.OWNER_WRITE,
          PosixFilePermission.OWNER_EXECUTE);

  private final SecretKeySpec key;

  private SharedKey(byte[] secret) {
    this.key = new SecretKeySpec(secret, ALGORITHM);
  }

  /**
   * Reads a key from a file, ignoring trailing line breaks.
   *
   * @throws IOException if the file is unreadable, has an invalid length, is accessible to other
   *     users, or belongs to neither this user nor root. The message gives the file and the remedy,
   *     but never the content
   */
  public static SharedKey read(Path file) throws IOException {
    if (!DiskErrors.isAccessible(file)) {
      throw new IOException(
          "the key file "
              + file
              + " does not exist; create it with `(umask 077; openssl rand -hex 32 > "
              + file
              + ")` and copy it to every member");
    }
    if (!Files.readAttributes(file, BasicFileAttributes.class).isRegularFile()) {
      throw new IOException("the key file " + file + " is not a regular file");
    }
    requireKeyFileIsPrivate(file);
    byte[] all;
    try (InputStream in = Files.newInputStream(file)) {
      all = in.readNBytes(MAX_BYTES + 1);
    } catch (IOException e) {
      throw new IOException("the key file " + file + " cannot be read: " + e, e);
    }
    int length = all.length;
    while (length > 0 && (all[length - 1] == '\n' || all[length - 1] == '\r')) {
      length--;
    }
    if (length < MIN_BYTES || all.length > MAX_BYTES) {
      throw new IOException(
          "the key file "
              + file
              + (length < MIN_BYTES ? " has " + length + " bytes" : " is too long")
              + ", but a key must have "
              + MIN_BYTES
              + " to "
              + MAX_BYTES
              + " bytes; create one with `(umask 077; openssl rand -hex 32 > "
              + file
              + ")`");
    }
    return new SharedKey(Arrays.copyOf(all, length));
  }

  private static void requireKeyFileIsPrivate(Path file) throws IOException {
    Object owner = Files.getAttribute(file, "unix:uid");
    Object self = Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    if (!owner.equals(self) && !owner.equals(0)) {
      throw new IOException(
          "the key file "
              + file
              + " belongs to user "
              + owner
              + "; it must belong to root or to the user that runs ssyncd");
    }
    if (!OWNER_PERMISSIONS.containsAll(Files.getPosixFilePermissions(file))) {
      throw new IOException(
          "other users can access the key file " + file + "; run `chmod 600 " + file + "`");
    }
  }

  /**
   * Computes an HMAC-SHA256 that proves possession of the key.
   *
   * @param parts the data to authenticate; each part is prefixed with its length, so that the
   *     boundaries between parts are unambiguous
   * @return {@value #PROOF_BYTES} bytes
   * @hidden
   */
  public byte[] proof(byte[]... parts) {
    try {
      Mac mac = Mac.getInstance(ALGORITHM);
      mac.init(key);
      for (byte[] part : parts) {
        mac.update((byte) (part.length >> 8));
        mac.update((byte) part.length);
        mac.update(part);
      }
      return mac.doFinal();
    } catch (NoSuchAlgorithmException | InvalidKeyException e) {
      throw new IllegalStateException(
          "this Java runtime lacks a required cryptographic algorithm", e);
    }
  }

  /**
   * Encodes text as UTF-8 for use as an argument of {@link #proof}.
   *
   * @hidden
   */
  public static byte[] part(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  @Override
  public String toString() {
    return "a shared key";
  }
}
