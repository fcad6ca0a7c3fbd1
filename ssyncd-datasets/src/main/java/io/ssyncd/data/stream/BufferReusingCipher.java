package io.ssyncd.data.stream;

import java.nio.ByteBuffer;
import java.security.AlgorithmParameters;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import javax.crypto.BadPaddingException;
import javax.crypto.Cipher;
import javax.crypto.CipherSpi;
import javax.crypto.IllegalBlockSizeException;
import javax.crypto.NoSuchPaddingException;
import javax.crypto.ShortBufferException;
import org.jspecify.annotations.Nullable;

/**
 * Forwards all calls to a Conscrypt cipher, and passes TLS records to it in reused direct buffers.
 * Not thread-safe.
 *
 * <p>The JDK passes each TLS record in a heap buffer. Conscrypt would allocate two direct buffers
 * for each record, which is slow and fills the direct memory that Raft's connections also need.
 */
final class BufferReusingCipher extends CipherSpi {
  /** The maximum size of an encrypted record (RFC 8446, section 5.2). */
  private static final int MAX_RECORD_BYTES = 16 * 1024 + 256;

  /** Shorter input is passed as an array, so that handshakes and polls need no direct memory. */
  private static final int MIN_DIRECT_BYTES = 4 * 1024;

  private final Cipher cipher;
  private @Nullable ByteBuffer directInput;
  private @Nullable ByteBuffer directOutput;

  BufferReusingCipher(Cipher cipher) {
    this.cipher = cipher;
  }

  @Override
  protected void engineSetMode(String mode) throws NoSuchAlgorithmException {
    throw new NoSuchAlgorithmException("the mode of " + cipher.getAlgorithm() + " is fixed");
  }

  @Override
  protected void engineSetPadding(String padding) throws NoSuchPaddingException {
    throw new NoSuchPaddingException("the padding of " + cipher.getAlgorithm() + " is fixed");
  }

  @Override
  protected int engineGetBlockSize() {
    return cipher.getBlockSize();
  }

  @Override
  protected int engineGetKeySize(Key key) {
    return key.getEncoded().length * Byte.SIZE;
  }

  @Override
  protected int engineGetOutputSize(int inputLength) {
    return cipher.getOutputSize(inputLength);
  }

  @Override
  protected byte[] engineGetIV() {
    return cipher.getIV();
  }

  @Override
  protected AlgorithmParameters engineGetParameters() {
    return cipher.getParameters();
  }

  @Override
  protected void engineInit(int mode, Key key, SecureRandom random) throws InvalidKeyException {
    cipher.init(mode, key, random);
  }

  @Override
  protected void engineInit(
      int mode, Key key, AlgorithmParameterSpec parameters, SecureRandom random)
      throws InvalidKeyException, InvalidAlgorithmParameterException {
    cipher.init(mode, key, parameters, random);
  }

  @Override
  protected void engineInit(int mode, Key key, AlgorithmParameters parameters, SecureRandom random)
      throws InvalidKeyException, InvalidAlgorithmParameterException {
    cipher.init(mode, key, parameters, random);
  }

  @Override
  protected void engineUpdateAAD(byte[] input, int offset, int length) {
    cipher.updateAAD(input, offset, length);
  }

  @Override
  protected void engineUpdateAAD(ByteBuffer input) {
    cipher.updateAAD(input);
  }

  @Override
  protected byte[] engineUpdate(byte[] input, int offset, int length) {
    return cipher.update(input, offset, length);
  }

  @Override
  protected int engineUpdate(byte[] input, int offset, int length, byte[] output, int outputOffset)
      throws ShortBufferException {
    return cipher.update(input, offset, length, output, outputOffset);
  }

  @Override
  protected byte[] engineDoFinal(byte[] input, int offset, int length)
      throws IllegalBlockSizeException, BadPaddingException {
    return length == 0 ? cipher.doFinal() : cipher.doFinal(input, offset, length);
  }

  @Override
  protected int engineDoFinal(byte[] input, int offset, int length, byte[] output, int outputOffset)
      throws ShortBufferException, IllegalBlockSizeException, BadPaddingException {
    return length == 0
        ? cipher.doFinal(output, outputOffset)
        : cipher.doFinal(input, offset, length, output, outputOffset);
  }

  @Override
  protected int engineDoFinal(ByteBuffer input, ByteBuffer output)
      throws ShortBufferException, IllegalBlockSizeException, BadPaddingException {
    int length = input.remaining();
    if (length < MIN_DIRECT_BYTES
        || length > MAX_RECORD_BYTES
        || cipher.getOutputSize(length) > Math.min(output.remaining(), MAX_RECORD_BYTES)) {
      return super.engineDoFinal(input, output);
    }
    if (directInput == null || directOutput == null) {
      directInput = ByteBuffer.allocateDirect(MAX_RECORD_BYTES);
      directOutput = ByteBuffer.allocateDirect(MAX_RECORD_BYTES);
    }
    int written = cipher.doFinal(directInput.clear().put(input).flip(), directOutput.clear());
    output.put(directOutput.flip());
    return written;
  }
}
