package io.ssyncd.node.leader;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A request or response about a handover: a tag, and then fields of a length (u16) and UTF-8 text.
 * A reader ignores trailing fields, so a later release may append some. The readers throw a runtime
 * exception if the message is malformed.
 */
final class HandoverMessage {
  private static final int MAX_FIELD_CHARS = 2_000;

  private final FieldReader in;

  HandoverMessage(byte[] message) {
    this.in = new FieldReader("the handover message", message, Integer.MAX_VALUE);
    int unusedTag = in.readU8();
  }

  /** A null field is sent as empty text. */
  static byte[] encode(byte tag, @Nullable Object... fields) {
    FieldWriter out = new FieldWriter().writeU8(tag);
    for (Object field : fields) {
      String text = Objects.toString(field, "");
      byte[] bytes = text.substring(0, Math.min(text.length(), MAX_FIELD_CHARS)).getBytes(UTF_8);
      out.writeU16(bytes.length).writeBytes(bytes);
    }
    return out.toByteArray();
  }

  boolean hasMore() {
    return in.hasRemaining();
  }

  String text() {
    return in.readString(in.readU16());
  }

  @Nullable String textOrNull() {
    String text = text();
    return text.isEmpty() ? null : text;
  }

  boolean flag() {
    return Boolean.parseBoolean(text());
  }

  long number() {
    return Long.parseLong(text());
  }
}
