package io.ssyncd.source.haproxy;

import java.io.Closeable;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An interactive connection to HAProxy's {@code stats socket}. All its commands reach the same
 * process, even during a reload. Close it soon, because it keeps an old process alive. Not
 * thread-safe.
 */
public final class AdminSocket implements Closeable {
  /** The longest silence. It is short, because a new process holds its clients meanwhile. */
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  /** Suffices for about 200,000 servers. */
  private static final int MAX_RESPONSE_BYTES = 16 << 20;

  private static final String PROMPT = "> ";

  /**
   * The flag "the old process has sent all its entries" of {@code show peers}. HAProxy 3.0 moved it
   * from 0x100 to 0x1000000, and neither release uses the other's bit.
   */
  private static final long TRANSFER_COMPLETE_FLAGS = 0x100 | 0x1000000;

  private static final Pattern SECTION_START = Pattern.compile("(?m)^(?=0x)");
  private static final Pattern CONNECTED =
      Pattern.compile(" id=ssyncd\\(remote,active\\).* last_status=ESTA");
  private static final Pattern SECTION =
      Pattern.compile("^\\S+: \\[.*] id=(\\S+) .*\\bflags=0x(\\p{XDigit}{1,8})\\b");

  private static final Pattern UPTIME = Pattern.compile("(?m)^Uptime_sec: (\\d{1,12})$");
  private static final Pattern START_TIME =
      Pattern.compile("(?m)^Start_time_sec: (\\d{1,12}(?:\\.\\d{1,9})?)$");

  private final PeerSocket socket;
  private final ByteBuffer input = ByteBuffer.allocate(PeerProtocol.MAX_MESSAGE_BYTES);

  private AdminSocket(PeerSocket socket) {
    this.socket = socket;
  }

  /** Connects, and checks that the socket has the level {@code admin}. */
  public static AdminSocket open(SocketAddress address) throws IOException, InterruptedException {
    AdminSocket admin = new AdminSocket(new PeerSocket(address));
    try {
      admin.socket.dial(address, deadline());
      admin.run("prompt");
      if (!admin.run("show cli level").strip().equals("admin")) {
        throw new IOException("its stats socket line lacks \"level admin\"");
      }
      return admin;
    } catch (IOException | InterruptedException e) {
      admin.close();
      throw e;
    }
  }

  /**
   * The {@code peers} section to which ssyncd is connected.
   *
   * @param transferComplete whether this process has received all entries of its predecessor
   * @param remotePeers the number of peers, including ssyncd
   */
  public record PeersSection(String name, boolean transferComplete, int remotePeers) {}

  /** Proves that this socket leads to the process with which ssyncd has its peer connection. */
  public PeersSection findConnectedSection() throws IOException, InterruptedException {
    for (String section : SECTION_START.splitAsStream(run("show peers")).toList()) {
      Matcher head = SECTION.matcher(section);
      if (head.find() && CONNECTED.matcher(section).find()) {
        return new PeersSection(
            head.group(1),
            (Long.parseLong(head.group(2), 16) & TRANSFER_COMPLETE_FLAGS) != 0,
            (int) section.lines().filter(line -> line.contains("(remote,")).count());
      }
    }
    throw new IOException("it belongs to another HAProxy process than haproxy.peer");
  }

  Duration uptime() throws IOException, InterruptedException {
    Matcher seconds = UPTIME.matcher(run("show info"));
    if (!seconds.find()) {
      throw new IOException("the output of \"show info\" lacks Uptime_sec");
    }
    return Duration.ofSeconds(Long.parseLong(seconds.group(1)));
  }

  /** Returns null if the version cannot be parsed. */
  public @Nullable HaproxyRelease release() throws IOException, InterruptedException {
    return HaproxyRelease.parse(run("show info"));
  }

  /** Returns the system time just before this process read its configuration. */
  public Instant startTime() throws IOException, InterruptedException {
    Matcher seconds = START_TIME.matcher(run("show info float"));
    if (!seconds.find()) {
      throw new IOException("the output of \"show info\" lacks Start_time_sec");
    }
    return Instant.EPOCH.plus(Duration.parse("PT" + seconds.group(1) + "S"));
  }

  /** Returns whether ssyncd has filled this process's tables and ended its hold. */
  boolean isFilled() throws IOException, InterruptedException {
    return run("get var proc.ssyncd_filled").contains("value=<1>");
  }

  public String run(String command) throws IOException, InterruptedException {
    StringBuilder output = new StringBuilder();
    stream(
        command,
        lines -> {
          lines.forEach(line -> output.append(line).append('\n'));
          if (output.length() > MAX_RESPONSE_BYTES) {
            throw new IOException("the output of \"" + command + "\" exceeds 16 MiB");
          }
        });
    return output.toString();
  }

  @FunctionalInterface
  interface LineConsumer {
    void accept(List<String> lines) throws IOException;
  }

  /** Runs one command, and passes its output on as it arrives. */
  void stream(String command, LineConsumer consumer) throws IOException, InterruptedException {
    socket.sendAll(StandardCharsets.ISO_8859_1.encode(command + "\n"), deadline());
    String rest = "";
    long deadline = deadline();
    while (!rest.equals(PROMPT)) {
      socket.awaitBefore(SelectionKey.OP_READ, deadline);
      int bytes = socket.read(input.clear());
      if (bytes > 0) {
        String text = rest + new String(input.array(), 0, bytes, StandardCharsets.ISO_8859_1);
        int end = text.lastIndexOf('\n') + 1;
        consumer.accept(text.substring(0, end).lines().toList());
        rest = text.substring(end);
        deadline = deadline();
      }
      if (rest.startsWith("master") && rest.endsWith(PROMPT)) {
        throw new IOException("it is the master's socket, not a stats socket of haproxy.cfg");
      }
      if (rest.length() > MAX_RESPONSE_BYTES) {
        throw new IOException("a line of its output exceeds 16 MiB");
      }
    }
  }

  private static long deadline() {
    return System.nanoTime() + TIMEOUT.toNanos();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
