package io.ssyncd.log.io;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;

/** Encodes fields into a byte array through a {@link DataOutputStream}. */
public final class DataEncoder {
  public interface Fields {
    void writeTo(DataOutputStream out) throws IOException;
  }

  private DataEncoder() {}

  /**
   * @throws UncheckedIOException if a string is too long for {@link DataOutputStream#writeUTF}
   */
  public static byte[] encode(Fields fields) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream(128);
    try {
      fields.writeTo(new DataOutputStream(bytes));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }
}
