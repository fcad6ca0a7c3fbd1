package io.ssyncd.node.probe;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.NodeStatus.ProbeStatus.State;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.probe.ProbeResult.Certificate;
import io.ssyncd.node.probe.ProbeResult.Outcome;
import io.ssyncd.session.Bytes;
import java.net.InetAddress;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the messages about probes. Numbers are big-endian, and a text is a length (u8) and
 * printable ASCII. A decoder ignores trailing bytes, and throws a {@link RuntimeException} for a
 * malformed message.
 */
final class ProbeCodec {
  private static final int MAX_TEXT_BYTES = 255;
  private static final int MAX_MESSAGE_BYTES = 1024;
  private static final int MAX_GAP_BYTES = 200;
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
    // Members compare checksums, so the hashed text must not change.
    String header =
        probe.proxyProtocol() == Probe.ProxyProtocol.NONE ? "" : probe.proxyProtocol().name();
    return String.join(
            " ",
            probe.type().name(),
            probe.vip().map(InetAddress::getHostAddress).orElse(""),
            Integer.toString(probe.port()),
            probe.host(),
            probe.path(),
            probe.statuses() + header)
        .hashCode();
  }

  static byte[] encode(Request request) {
    ByteBuffer to = ByteBuffer.allocate(MAX_MESSAGE_BYTES).put(MemberRequest.RUN_PROBE.tag());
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
    putCertificate(to, result.certificate());
    return toArray(result.ownRedirectPort() == 0 ? to : to.putInt(result.ownRedirectPort()));
  }

  static ProbeResult decodeResult(String probe, byte[] bytes) {
    ByteBuffer from = ByteBuffer.wrap(bytes);
    return new ProbeResult(
        probe,
        Outcome.values()[from.get()],
        readText(from),
        Duration.ofNanos(from.getLong()),
        readCertificate(from),
        from.remaining() >= Integer.BYTES ? from.getInt() : 0);
  }

  /**
   * Shortens the details, so that all reports together take less than 3 KiB. The gaps of {@link
   * ProbeCoverage} follow the reports.
   */
  static Bytes encodeReports(List<ProbeReport> reports, List<String> gaps) {
    ByteBuffer to = ByteBuffer.allocate(MAX_MESSAGE_BYTES * 3).put((byte) reports.size());
    for (ProbeReport report : reports) {
      putText(to, report.probe()).putInt(report.checksum()).put((byte) report.state().ordinal());
      String detail = report.detail();
      putText(
          to, detail.substring(0, Math.min(detail.length(), MAX_MESSAGE_BYTES / reports.size())));
      to.put(
          (byte)
              ((report.serving() ? 1 : 0)
                  | (report.listensOnVip() ? 2 : 0)
                  | (report.vipPassedBefore() ? 4 : 0)));
      putCertificate(to, report.certificate());
    }
    if (!gaps.isEmpty()) {
      to.put((byte) gaps.size());
      gaps.forEach(gap -> putText(to, gap.substring(0, Math.min(gap.length(), MAX_GAP_BYTES))));
    }
    return Bytes.of(to.array(), 0, to.position());
  }

  /** Returns no reports if the field is malformed. An unknown state is read as unchecked. */
  static List<ProbeReport> decodeReports(Bytes field) {
    return readReports(ByteBuffer.wrap(field.toArray()));
  }

  /** Returns no gaps if the field is malformed. */
  static List<String> decodeGaps(Bytes field) {
    ByteBuffer from = ByteBuffer.wrap(field.toArray());
    if (readReports(from).isEmpty() || !from.hasRemaining()) {
      return List.of();
    }
    try {
      List<String> gaps = new ArrayList<>();
      for (int left = from.get(); left > 0; left--) {
        gaps.add(readText(from));
      }
      return gaps;
    } catch (BufferUnderflowException e) {
      return List.of();
    }
  }

  private static List<ProbeReport> readReports(ByteBuffer from) {
    List<ProbeReport> reports = new ArrayList<>();
    try {
      for (int left = from.get(); left > 0; left--) {
        String probe = readText(from);
        int checksum = from.getInt();
        int code = from.get() & 0xff;
        State state = code < State.values().length ? State.values()[code] : State.UNCHECKED;
        String detail = readText(from);
        int flags = from.get();
        reports.add(
            new ProbeReport(
                probe,
                checksum,
                state,
                detail,
                (flags & 1) != 0,
                (flags & 2) != 0,
                (flags & 4) != 0,
                readCertificate(from)));
      }
      return reports;
    } catch (BufferUnderflowException | DateTimeException e) {
      return List.of();
    }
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
