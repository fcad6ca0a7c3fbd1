package io.ssyncd.node.members;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Encodes a member's readiness for a failover as a field of its status message. Integers are
 * big-endian.
 *
 * <p>The field has one entry per resource, such as a farm. An entry holds the resource's name (u8
 * length, UTF-8) and the impact that a failover would have on it (u8). If the resource is not
 * ready, these values follow:
 *
 * <ul>
 *   <li>whether the limitation is intentional (u8)
 *   <li>the size of the backlog that the member must catch up on (u32)
 *   <li>the estimated time to catch up, in milliseconds (u32)
 *   <li>the reason (u8 length, UTF-8)
 * </ul>
 */
final class ReadinessCodec {

  /** The maximum size of the readiness field within a member status message. */
  static final int MAX_BYTES = 3 * 1024;

  /**
   * The resource name of the entry that summarises all problems that do not fit into the member
   * status message.
   */
  static final String OVERFLOW = "other subjects";

  private static final int MAX_TEXT_BYTES = 255;
  private static final int MAX_SUBJECT_BYTES = 2 * (1 + MAX_TEXT_BYTES) + 10;

  /**
   * The failover impacts in wire order: an impact's list index is its encoded value. Add new
   * impacts at the end.
   */
  private static final List<Readiness.Impact> IMPACTS =
      List.of(
          Readiness.Impact.NONE,
          Readiness.Impact.DELAY,
          Readiness.Impact.STATE_LOST,
          Readiness.Impact.NOT_REPLICATED,
          Readiness.Impact.OUTAGE);

  private ReadinessCodec() {}

  /**
   * Encodes a member's failover readiness for each resource, such as a farm, in at most {@value
   * #MAX_BYTES} bytes. The most severe problems come first, and those that do not fit are
   * summarised in one entry.
   */
  static byte[] encode(MemberReadiness readiness) {
    List<String> subjects = new ArrayList<>(readiness.subjects().keySet());
    subjects.sort(
        Comparator.comparing((String subject) -> subject.equals(MemberReadiness.MAINTENANCE))
            .thenComparing(subject -> readiness.readinessFor(subject).isProblem())
            .thenComparing(subject -> readiness.readinessFor(subject).impact())
            .reversed());
    ByteBuffer to = ByteBuffer.allocate(MAX_BYTES);
    int next = 0;
    for (; next < subjects.size() && to.remaining() >= 2 * MAX_SUBJECT_BYTES; next++) {
      putResourceReadiness(to, subjects.get(next), readiness.readinessFor(subjects.get(next)));
    }
    List<Readiness> omitted =
        subjects.stream()
            .skip(next)
            .map(readiness::readinessFor)
            .filter(Readiness::isProblem)
            .toList();
    if (!omitted.isEmpty()) {
      String reason =
          omitted.size() + " more checks failed; run ssyncdctl status on that member to list them";
      putResourceReadiness(to, OVERFLOW, Readiness.of(omitted.get(0).impact(), reason));
    }
    return Arrays.copyOf(to.array(), to.position());
  }

  private static void putResourceReadiness(ByteBuffer to, String resource, Readiness readiness) {
    putText(to, resource);
    to.put((byte) IMPACTS.indexOf(readiness.impact()));
    if (readiness.impact() != Readiness.Impact.NONE) {
      to.put((byte) (readiness.deliberate() ? 1 : 0));
      to.putInt(clampToNonNegativeInt(readiness.backlog()))
          .putInt(clampToNonNegativeInt(readiness.estimate().toMillis()));
      putText(to, readiness.reason());
    }
  }

  private static int clampToNonNegativeInt(long value) {
    return (int) Math.max(0, Math.min(value, Integer.MAX_VALUE));
  }

  /** Writes length-prefixed UTF-8 text, truncating it at a character boundary if necessary. */
  static void putText(ByteBuffer to, String text) {
    ByteBuffer bytes = ByteBuffer.allocate(MAX_TEXT_BYTES);
    StandardCharsets.UTF_8
        .newEncoder()
        .onMalformedInput(CodingErrorAction.REPLACE)
        .encode(CharBuffer.wrap(text), bytes, true);
    to.put((byte) bytes.position()).put(bytes.flip());
  }

  /**
   * Decodes a member's failover readiness from the rest of the buffer. An unknown impact code from
   * a newer release is read as {@code STATE_LOST}, which means that clients would be served but
   * could lose their sessions.
   *
   * @throws java.nio.BufferUnderflowException if the field is truncated
   */
  static MemberReadiness decode(ByteBuffer from) {
    Map<String, Readiness> subjects = new TreeMap<>();
    while (from.hasRemaining()) {
      String subject = readText(from);
      int code = from.get() & 0xff;
      if (code == 0) {
        subjects.put(subject, Readiness.READY);
        continue;
      }
      Readiness.Impact impact =
          code < IMPACTS.size() ? IMPACTS.get(code) : Readiness.Impact.STATE_LOST;
      boolean deliberate = from.get() != 0;
      long backlog = Integer.toUnsignedLong(from.getInt());
      Duration estimate = Duration.ofMillis(Integer.toUnsignedLong(from.getInt()));
      subjects.put(subject, new Readiness(impact, readText(from), backlog, estimate, deliberate));
    }
    return MemberReadiness.of(subjects);
  }

  /** Reads a text that {@link #putText} wrote. */
  static String readText(ByteBuffer from) {
    byte[] bytes = new byte[from.get() & 0xff];
    from.get(bytes);
    return new String(bytes, StandardCharsets.UTF_8);
  }
}
