package io.ssyncd.haproxy.socket;

import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads a client's lines and payloads. Not thread-safe. */
final class CommandReader {
  /** Limits a line with its payload. HAProxy's own limit is 16 kB, or 128 kB in later releases. */
  static final int MAX_BYTES = 4 << 20;

  private static final Pattern PAYLOAD_START = Pattern.compile("(?s)(.*[ \t])<<(\\S{0,64})");

  /** The client's connection. */
  interface Input {
    /** Blocks, and returns -1 at the end. */
    int read() throws IOException;

    /** Called before each line of a payload. */
    void onPayloadLine() throws IOException;
  }

  private final Input input;
  private int bytes;

  CommandReader(Input input) {
    this.input = input;
  }

  /** Returns the commands of the next line, or null at the end. An unfinished line is dropped. */
  @Nullable List<CliCommand> next() throws IOException, RefusedCommandException {
    bytes = 0;
    String line = readLine();
    if (line == null) {
      return null;
    }
    Matcher start = PAYLOAD_START.matcher(line);
    if (!start.matches()) {
      return CliCommand.split(line);
    }
    StringBuilder payload = new StringBuilder();
    while (true) {
      input.onPayloadLine();
      String next = readLine();
      if (next == null) {
        return null;
      } else if (next.equals(start.group(2))) {
        break;
      }
      payload.append(next).append('\n');
    }
    List<CliCommand> commands = new ArrayList<>(CliCommand.split(start.group(1)));
    int last = commands.size() - 1;
    commands.set(last, commands.get(last).withPayload(payload.toString()));
    return commands;
  }

  private @Nullable String readLine() throws IOException, RefusedCommandException {
    StringBuilder line = new StringBuilder();
    for (int next = input.read(); next != '\n'; next = input.read()) {
      if (next < 0) {
        return null;
      } else if (++bytes > MAX_BYTES) {
        throw new RefusedCommandException("it exceeds " + (MAX_BYTES >> 20) + " MiB");
      }
      line.append((char) next);
    }
    if (!line.isEmpty() && line.charAt(line.length() - 1) == '\r') {
      line.setLength(line.length() - 1);
    }
    if (line.indexOf("\r") >= 0 || line.indexOf("\0") >= 0) {
      throw new RefusedCommandException("it contains a NUL or a carriage return");
    }
    return line.toString();
  }
}
