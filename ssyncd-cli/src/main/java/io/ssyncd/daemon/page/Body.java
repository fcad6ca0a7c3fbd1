package io.ssyncd.daemon.page;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.zip.GZIPOutputStream;

/** An HTTP response body, held both uncompressed and gzip-compressed. */
record Body(String type, byte[] plain, byte[] packed) {
  static Body of(String type, String text) {
    byte[] plain = text.getBytes(StandardCharsets.UTF_8);
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
      out.write(plain);
    } catch (IOException e) {
      throw new UncheckedIOException(e); // Unreachable, because the stream writes to memory.
    }
    return new Body(type + "; charset=utf-8", plain, packed.toByteArray());
  }
}
