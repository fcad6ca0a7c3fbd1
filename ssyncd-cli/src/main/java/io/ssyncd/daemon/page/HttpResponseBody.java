package io.ssyncd.daemon.page;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.zip.GZIPOutputStream;

/** An HTTP response body, held both uncompressed and gzip-compressed. */
record HttpResponseBody(String contentType, byte[] plain, byte[] gzipped) {
  static HttpResponseBody of(String contentType, String text) {
    byte[] plain = text.getBytes(StandardCharsets.UTF_8);
    ByteArrayOutputStream gzipped = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(gzipped)) {
      out.write(plain);
    } catch (IOException e) {
      throw new UncheckedIOException(e); // Unreachable, because the stream writes to memory.
    }
    return new HttpResponseBody(contentType + "; charset=utf-8", plain, gzipped.toByteArray());
  }
}
