package io.ssyncd.files;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import jnr.ffi.LibraryLoader;
import jnr.ffi.types.size_t;
import org.jspecify.annotations.Nullable;

/**
 * Computes SHA-256 with OpenSSL, at about 1,400 MB/s instead of the JDK's 100 MB/s. The JDK's
 * implementation is equally fast only with the C2 compiler, which the daemon disables. Not
 * thread-safe.
 */
final class NativeSha256 extends MessageDigest {
  /** A buffer size that exceeds {@code SHA256_CTX} in every OpenSSL release. */
  private static final int CONTEXT_BYTES = 256;

  private static final @Nullable LibCrypto CRYPTO = loadLibCrypto();

  private final LibCrypto crypto;
  private final byte[] context = new byte[CONTEXT_BYTES];

  /**
   * The libcrypto functions for SHA-256; see {@code man 3 SHA256_Init}. The interface is public
   * because jnr-ffi requires it.
   */
  public interface LibCrypto {
    int SHA256_Init(byte[] context);

    int SHA256_Update(byte[] context, ByteBuffer data, @size_t long length);

    int SHA256_Final(byte[] digest, byte[] context);
  }

  private static @Nullable LibCrypto loadLibCrypto() {
    try {
      LibCrypto crypto = LibraryLoader.create(LibCrypto.class).load("crypto");
      return crypto.SHA256_Init(new byte[CONTEXT_BYTES]) == 1 ? crypto : null;
    } catch (LinkageError e) {
      // A LinkageError means that OpenSSL's libcrypto is not installed, or no longer exports the
      // SHA256 functions.
      return null;
    }
  }

  private NativeSha256(LibCrypto crypto) {
    super("SHA-256");
    this.crypto = crypto;
    engineReset();
  }

  /** Returns a new digest, or null if OpenSSL is not available. */
  static @Nullable MessageDigest tryCreate() {
    return CRYPTO == null ? null : new NativeSha256(CRYPTO);
  }

  @Override
  protected int engineGetDigestLength() {
    return Hash.LENGTH;
  }

  @Override
  protected void engineReset() {
    requireOpenSslSuccess(crypto.SHA256_Init(context));
  }

  @Override
  protected void engineUpdate(byte input) {
    engineUpdate(new byte[] {input}, 0, 1);
  }

  @Override
  protected void engineUpdate(byte[] input, int offset, int length) {
    if (length > 0) {
      requireOpenSslSuccess(
          crypto.SHA256_Update(context, ByteBuffer.wrap(input, offset, length), length));
    }
  }

  @Override
  protected byte[] engineDigest() {
    byte[] digest = new byte[Hash.LENGTH];
    requireOpenSslSuccess(crypto.SHA256_Final(digest, context));
    engineReset();
    return digest;
  }

  private static void requireOpenSslSuccess(int result) {
    if (result != 1) {
      throw new IllegalStateException("OpenSSL failed to compute a SHA-256 hash");
    }
  }
}
