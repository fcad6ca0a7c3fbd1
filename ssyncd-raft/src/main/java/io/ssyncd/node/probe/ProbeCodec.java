package io.ssyncd.node.probe;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.probe.ProbeResult.Certificate;
import io.ssyncd.node.probe.ProbeResult.Outcome;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the messages about probes. Numbers are big-endian, and a text is a length (u8) and
 * printable ASCII. A decoder ignores trailing bytes, and throws a {@link RuntimeException} for a
 * malformed message.
 */
final class ProbeCodec {
  static final byte TAG = 123;
  private static final int MAX_TEXT_BYTES = 255;
  private static final int MAX_MESSAGE_BYTES = 1024;
  private static final int FINGERPRINT_BYTES = 32;

  /**
   * Asks a member to run one of its own probes. A request contains no address, port or path.
   *
   * @param checksum the requester's {@link #checksum} of the probe
   * @param target a member's name, or empty for the probe's VIP
   */
  record Request(String probe, int checksum, String target, Duration timeout) {}

  private ProbeCodec() {}

  /** Returns a number that tells whether two members mean the same probe by one name. */
  static int checksum(Probe probe) {
    return String.join(
            " ",
            probe.type().name(),
            probe.vip().map(InetAddress::getHostAddress).orElse(""),
            Integer.toString(probe.port()),
            probe.host(),
            probe.path(),
            probe.statuses().toString())
        .hashCode();
  }

  static byte[] encode(Request request) {
    ByteBuffer to = ByteBuffer.allocate(MAX_MESSAGE_BYTES).put(TAG);
    putText(to, request.probe()).putInt(request.checksum());
    return toArray(putText(to, request.target()).putInt((int) request.timeout().toMillis()));
  }

  static Request decodeRequest(byte[] bytes) {
    ByteBuffer from = ByteBuffer.wrap(bytes, 1, bytes.length - 1);
    return new Request(
        readText(from), from.getInt(), readText(from), Duration.ofMillis(from.getInt()));
  }

  static byte[] encode(ProbeResult result) {
    ByteBuffer to = ByteBuffer.allocate(MAX_MESSAGE_BYTES).put((byte) result.outcome().ordinal());
    putText(to, result.cause()).putLong(result.duration().toNanos());
    return toArray(putCertificate(to, result.certificate()));
  }

  static ProbeResult decodeResult(String probe, byte[] bytes) {
    ByteBuffer from = ByteBuffer.wrap(bytes);
    return new ProbeResult(
        probe,
        Outcome.values()[from.get()],
        readText(from),
        Duration.ofNanos(from.getLong()),
        readCertificate(from));
  }

  private static ByteBuffer putCertificate(ByteBuffer to, @Nullable Certificate certificate) {
    return certificate == null
        ? to.put((byte) 0)
        : to.put((byte) 1)
            .put(HexFormat.of().parseHex(certificate.fingerprint()))
            .putLong(certificate.notBefore().getEpochSecond())
            .putLong(certificate.notAfter().getEpochSecond());
  }

  private static @Nullable Certificate readCertificate(ByteBuffer from) {
    if (from.get() == 0) {
      return null;
    }
    byte[] fingerprint = new byte[FINGERPRINT_BYTES];
    from.get(fingerprint);
    return new Certificate(
        HexFormat.of().formatHex(fingerprint),
        Instant.ofEpochSecond(from.getLong()),
        Instant.ofEpochSecond(from.getLong()));
  }

  private static ByteBuffer putText(ByteBuffer to, String text) {
    byte[] bytes = text.getBytes(US_ASCII);
    int length = Math.min(bytes.length, MAX_TEXT_BYTES);
    return to.put((byte) length).put(bytes, 0, length);
  }

  private static String readText(ByteBuffer from) {
    byte[] bytes = new byte[from.get() & 0xff];
    from.get(bytes);
    return new String(bytes, US_ASCII).replaceAll("[^ -~]", "?");
  }

  private static byte[] toArray(ByteBuffer buffer) {
    return Arrays.copyOf(buffer.array(), buffer.position());
  }
}
