package io.ssyncd.source.pound;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Parses the output of {@code poundctl -X -C} (Pound 2.8a.15) to find the disabled listeners,
 * services and backends. The output has one XML element per line. Services outside of listeners are
 * ignored.
 */
final class PoundctlStatusParser {
  private static final int MAX_LINE_BYTES = 8 * 1024;

  /**
   * Matches a listener line of poundctl's output, and captures the listener's index and status.
   * Names and addresses are skipped with a wildcard, because poundctl prints them without escaping.
   */
  private static final Pattern LISTENER =
      Pattern.compile("<listener index=\"(\\d+)\" .* status=\"(\\w+)\">", Pattern.DOTALL);

  private static final Pattern SERVICE =
      Pattern.compile(
          "<service index=\"(\\d+)\"(?: name=\".*\" status=\"(\\w+)\"| (DISABLED))?>",
          Pattern.DOTALL);

  private static final Pattern BACKEND =
      Pattern.compile(
          "<backend index=\"(\\d+)\" .* status=\"(\\w+)\" connections=\"-?\\d+\"/>",
          Pattern.DOTALL);

  /**
   * Identifies a Pound listener, service or backend by its indexes.
   *
   * @param service -1 for a listener
   * @param backend -1 for a listener or a service
   */
  record PoundComponentIndexes(int listener, int service, int backend) {}

  private PoundctlStatusParser() {}

  /**
   * Returns a map from each listener, service and backend to whether it is disabled, in output
   * order.
   */
  static Map<PoundComponentIndexes, Boolean> parseDisabledFlags(InputStream from, long maxBytes)
      throws IOException {
    return parse(from, maxBytes, backend -> {});
  }

  /** Returns the backends to which Pound could not connect. */
  static Set<PoundComponentIndexes> parseDeadBackends(InputStream from, long maxBytes)
      throws IOException {
    Set<PoundComponentIndexes> dead = new HashSet<>();
    var unused = parse(from, maxBytes, dead::add);
    return dead;
  }

  private static Map<PoundComponentIndexes, Boolean> parse(
      InputStream from, long maxBytes, Consumer<PoundComponentIndexes> onDeadBackend)
      throws IOException {
    Map<PoundComponentIndexes, Boolean> parts = new LinkedHashMap<>();
    InputStream in = new BufferedInputStream(from);
    long bytesRead = 0;
    int listener = -1;
    int service = -1;
    boolean complete = false;
    for (String line = readLine(in); line != null; line = readLine(in)) {
      bytesRead += line.length();
      if (bytesRead > maxBytes) {
        throw new IOException("the poundctl output is longer than " + maxBytes + " bytes");
      }
      Matcher at = LISTENER.matcher(line);
      if (at.matches()) {
        listener = Integer.parseInt(at.group(1));
        parts.put(new PoundComponentIndexes(listener, -1, -1), at.group(2).equals("DISABLED"));
      } else if (line.equals("</listener>")) {
        listener = -1;
      } else if (listener >= 0 && (at = SERVICE.matcher(line)).matches()) {
        service = Integer.parseInt(at.group(1));
        boolean disabled = "DISABLED".equals(at.group(2)) || at.group(3) != null;
        parts.put(new PoundComponentIndexes(listener, service, -1), disabled);
      } else if (listener >= 0 && (at = BACKEND.matcher(line)).matches()) {
        int backend = Integer.parseInt(at.group(1));
        parts.put(
            new PoundComponentIndexes(listener, service, backend), at.group(2).equals("DISABLED"));
        if (line.contains(" alive=\"DEAD\" ")) {
          onDeadBackend.accept(new PoundComponentIndexes(listener, service, backend));
        }
      }
      complete = line.equals("</pound>");
    }
    if (!complete) {
      throw new IOException("the poundctl output is not a complete list of services");
    }
    return parts;
  }

  private static @Nullable String readLine(InputStream in) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    for (int b = in.read(); b >= 0; b = in.read()) {
      if (b == '\n') {
        return bytes.toString(StandardCharsets.ISO_8859_1);
      }
      bytes.write(b);
      if (bytes.size() > MAX_LINE_BYTES) {
        throw new IOException(
            "the poundctl output has a line longer than " + MAX_LINE_BYTES + " bytes");
      }
    }
    return bytes.size() == 0 ? null : bytes.toString(StandardCharsets.ISO_8859_1);
  }
}
