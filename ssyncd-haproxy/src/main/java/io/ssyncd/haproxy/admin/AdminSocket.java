package io.ssyncd.haproxy.admin;

import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.PeerSocket;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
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

  /** A request of this size fits into the socket's buffer, so sending it cannot deadlock. */
  private static final int MAX_PIPELINED_BYTES = 8 << 10;

  /** Exceeds the default size of a socket's buffer. */
  private static final int LARGE_INPUT_BYTES = 256 << 10;

  private static final Duration OUTPUT_PAUSE = Duration.ofMillis(1);

  /** The option severity-output of "stats socket" would put a prefix before each message. */
  private static final List<String> GREETING =
      List.of("prompt", "set severity-output none", "show cli level");

  private static final Pattern MASTER_PROMPT = Pattern.compile("\\s*master.*> ");
  private static final String PROMPT = "> ";
  private static final String RESPONSE_END = "\n" + PROMPT;

  /**
   * The flag "the old process has sent all its entries" of {@code show peers}. HAProxy 3.0 moved it
   * from 0x100 to 0x1000000, and neither release uses the other's bit.
   */
  private static final long TRANSFER_COMPLETE_FLAGS = 0x100 | 0x1000000;

  private static final Pattern SECTION_START = Pattern.compile("(?m)^(?=0x)");
  private static final Pattern CONNECTED =
      Pattern.compile(" id=ssyncd\\(remote,active\\).* last_status=ESTA");
  private static final Pattern NO_TRANSFER = Pattern.compile("\\(local,.* last_status=NONE");
  private static final Pattern SECTION =
      Pattern.compile("^\\S+: \\[.*] id=(\\S+) .*\\bflags=0x(\\p{XDigit}{1,8})\\b");

  private final MemberRuntime runtime;
  private final PeerSocket socket;
  private ByteBuffer input = ByteBuffer.allocate(PeerProtocol.MAX_MESSAGE_BYTES);

  private Duration timeout = TIMEOUT;

  private AdminSocket(MemberRuntime runtime, PeerSocket socket) {
    this.runtime = runtime;
    this.socket = socket;
  }

  /** Connects, and checks that the socket has the level {@code admin}. */
  public static AdminSocket open(MemberRuntime runtime, Connector connector, AdminAddress address)
      throws IOException, InterruptedException {
    return connect(runtime, connector, address, List.of()).socket();
  }

  /** Like {@link #open} and {@link #runAll}, in one round trip. The commands must only read. */
  public static List<String> query(
      MemberRuntime runtime, Connector connector, AdminAddress address, List<String> commands)
      throws IOException, InterruptedException {
    Opened opened = connect(runtime, connector, address, commands);
    opened.socket().close();
    return opened.responses();
  }

  private record Opened(AdminSocket socket, List<String> responses) {}

  /** The message of a failure names the address. */
  private static Opened connect(
      MemberRuntime runtime, Connector connector, AdminAddress address, List<String> commands)
      throws IOException, InterruptedException {
    SocketAddress resolved = address.resolve();
    try {
      AdminSocket admin = new AdminSocket(runtime, new PeerSocket(runtime, connector, resolved));
      try {
        return new Opened(admin, admin.begin(commands));
      } catch (IOException | InterruptedException e) {
        admin.close();
        throw e;
      }
    } catch (IOException e) {
      address.onFailure();
      throw new IOException(Connector.describe(resolved) + ": " + e.getMessage(), e);
    }
  }

  private List<String> begin(List<String> commands) throws IOException, InterruptedException {
    socket.finishConnect(deadline());
    List<String> request = new ArrayList<>(GREETING);
    request.addAll(commands);
    List<String> responses = runAll(request);
    if (!responses.get(GREETING.size() - 1).equals("admin")) {
      throw new IOException("its stats socket line lacks \"level admin\"");
    }
    return responses.subList(GREETING.size(), responses.size());
  }

  /**
   * The {@code peers} section to which ssyncd is connected.
   *
   * @param transferStarted whether an earlier process has ever connected to this one
   * @param transferComplete whether this process has received all entries of its predecessor
   * @param remotePeers the number of peers, including ssyncd
   */
  public record PeersSection(
      String name, boolean transferStarted, boolean transferComplete, int remotePeers) {}

  /** Proves that this socket leads to the process with which ssyncd has its peer connection. */
  public PeersSection findConnectedSection() throws IOException, InterruptedException {
    for (String section : SECTION_START.splitAsStream(run("show peers")).toList()) {
      Matcher head = SECTION.matcher(section);
      if (head.find() && CONNECTED.matcher(section).find()) {
        return new PeersSection(
            head.group(1),
            !NO_TRANSFER.matcher(section).find(),
            (Long.parseLong(head.group(2), 16) & TRANSFER_COMPLETE_FLAGS) != 0,
            (int) section.lines().filter(line -> line.contains("(remote,")).count());
      }
    }
    throw new IOException("it belongs to another HAProxy process than haproxy.peer");
  }

  /** Returns null if the version cannot be parsed. */
  public @Nullable HaproxyRelease release() throws IOException, InterruptedException {
    return HaproxyRelease.parse(run("show info"));
  }

  /**
   * The process at the other end.
   *
   * @param started the system time just before it read its configuration, which identifies it
   * @param stopping whether a reload or a soft stop has ended its service
   */
  public record ProcessInfo(Instant started, Duration uptime, boolean stopping) {}

  public ProcessInfo process() throws IOException, InterruptedException {
    String info = runAll(List.of("show info float")).get(0) + "\n";
    return new ProcessInfo(
        Instant.EPOCH.plus(findSeconds(info, "\nStart_time_sec: ")),
        findSeconds(info, "\nUptime_sec: "),
        info.contains("\nStopping: 1\n"));
  }

  private static Duration findSeconds(String info, String label) throws IOException {
    int at = info.indexOf(label);
    String seconds = at < 0 ? "" : info.substring(at + label.length(), info.indexOf('\n', at + 1));
    try {
      return Duration.ofNanos(new BigDecimal(seconds).movePointRight(9).longValueExact());
    } catch (NumberFormatException | ArithmeticException e) {
      throw new IOException("the output of \"show info\" lacks Start_time_sec or Uptime_sec", e);
    }
  }

  /**
   * Tells the hold that a daemon is about to fill this process. After a reload, the hold otherwise
   * ends with the old process's transfer. If HAProxy refuses {@code set var}, the attempt to end
   * the hold reports that.
   */
  public void announceDaemon() throws IOException, InterruptedException {
    // HAProxy 2.6 needs the experimental mode for "set var".
    runAll(List.of("experimental-mode on", "set var proc.ssyncd_connected int(1)"));
  }

  /** Returns whether ssyncd has filled this process's tables and ended its hold. */
  public boolean isFilled() throws IOException, InterruptedException {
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
  public interface LineConsumer {
    void accept(List<String> lines) throws IOException, InterruptedException;
  }

  /** Runs one command, and passes its output on as it arrives. */
  public void stream(String command, LineConsumer consumer)
      throws IOException, InterruptedException {
    socket.sendAll(StandardCharsets.ISO_8859_1.encode(command + "\n"), deadline());
    String rest = "";
    while (!rest.equals(PROMPT)) {
      String text = rest + receive();
      int end = text.lastIndexOf('\n') + 1;
      consumer.accept(text.substring(0, end).lines().toList());
      rest = text.substring(end);
      if (rest.length() > MAX_RESPONSE_BYTES) {
        throw new IOException("a line of its output exceeds 16 MiB");
      }
    }
  }

  /** Prepares for commands that keep HAProxy silent for the given time. */
  public void expectLargeCommands(Duration longestSilence) {
    timeout = longestSilence;
  }

  /**
   * Quotes ISO-8859-1 text as one argument of a command. HAProxy removes each backslash. A line
   * that ends in two angle brackets would start a payload.
   *
   * @throws IllegalArgumentException unless {@link #isQuotable} accepts the text
   */
  public static String quote(String text) {
    if (!isQuotable(text)) {
      throw new IllegalArgumentException("an argument is empty, or has a line break or a NUL");
    }
    StringBuilder quoted = null;
    int copied = 0;
    for (int i = 0; i < text.length(); i++) {
      char next = text.charAt(i);
      if (next == ' ' || next == '\t' || next == ';' || next == '\\' || next == '<') {
        quoted = quoted == null ? new StringBuilder() : quoted;
        quoted.append(text, copied, i).append('\\');
        copied = i;
      }
    }
    return quoted == null ? text : quoted.append(text, copied, text.length()).toString();
  }

  public static boolean isQuotable(String text) {
    for (int i = 0; i < text.length(); i++) {
      char next = text.charAt(i);
      if (next == '\n' || next == '\r' || next == 0) {
        return false;
      }
    }
    return !text.isEmpty();
  }

  /** Pipelines commands, and returns each response without outer blanks. */
  public List<String> runAll(List<String> commands) throws IOException, InterruptedException {
    List<String> responses = new ArrayList<>();
    for (int sent = 0; sent < commands.size(); ) {
      StringBuilder request = new StringBuilder();
      while (sent < commands.size() && request.length() < MAX_PIPELINED_BYTES) {
        request.append(commands.get(sent++)).append('\n');
      }
      socket.sendAll(StandardCharsets.ISO_8859_1.encode(request.toString()), deadline());
      StringBuilder output = new StringBuilder();
      int start = 0;
      int searched = 0;
      while (responses.size() < sent) {
        int end = output.indexOf(RESPONSE_END, Math.max(start, searched));
        if (end < 0) {
          if (responses.isEmpty()
              && !output.isEmpty()
              && MASTER_PROMPT.matcher(output).lookingAt()) {
            throw new IOException("it is the master's socket, not a stats socket of haproxy.cfg");
          }
          if (output.length() - start > MAX_RESPONSE_BYTES) {
            throw new IOException("the output of a command exceeds 16 MiB");
          }
          searched = output.length() - RESPONSE_END.length();
          output.append(receive());
        } else {
          responses.add(withoutPayloadPrompts(output.substring(start, end)).strip());
          start = end + RESPONSE_END.length();
        }
      }
      if (start < output.length()) {
        throw new IOException("HAProxy sent more responses than it received commands");
      }
    }
    return responses;
  }

  /** HAProxy 2.6 prompts for each line of a payload with a plus sign. */
  private static String withoutPayloadPrompts(String response) {
    int start = 0;
    while (response.startsWith("+ ", start)) {
      start += 2;
    }
    return response.substring(start);
  }

  /** Returns a command's exact response, without the final empty line. */
  public String call(String command) throws IOException, InterruptedException {
    String response = dump(command, MAX_RESPONSE_BYTES);
    if (response == null) {
      throw new IOException("the output of a command exceeds 16 MiB");
    }
    return withoutPayloadPrompts(response);
  }

  /** Returns a command's exact output, or null if it exceeds the limit. */
  public @Nullable String dump(String command, int maxBytes)
      throws IOException, InterruptedException {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    long bytes =
        receiveOutput(
            command,
            part ->
                output.write(part.array(), 0, Math.min(part.limit(), maxBytes - output.size())));
    return bytes > maxBytes
        ? null
        : new String(
            output.toByteArray(),
            0,
            (int) bytes - RESPONSE_END.length(),
            StandardCharsets.ISO_8859_1);
  }

  /**
   * Returns whether a command's output has the given {@link #checksumOf checksum}. Keeps none of
   * it.
   */
  public boolean hasOutput(String command, long checksum) throws IOException, InterruptedException {
    CRC32C crc = new CRC32C();
    long bytes = receiveOutput(command, part -> crc.update(part.array(), 0, part.limit()));
    return (bytes << Integer.SIZE | crc.getValue()) == checksum;
  }

  /** Returns the length and the CRC of a {@link #dump}. */
  public static long checksumOf(String output) {
    CRC32C crc = new CRC32C();
    crc.update(output.getBytes(StandardCharsets.ISO_8859_1));
    crc.update(RESPONSE_END.getBytes(StandardCharsets.ISO_8859_1));
    return (long) (output.length() + RESPONSE_END.length()) << Integer.SIZE | crc.getValue();
  }

  /** Passes on the output, including the final prompt, and returns its length. */
  private long receiveOutput(String command, Consumer<ByteBuffer> consumer)
      throws IOException, InterruptedException {
    socket.sendAll(StandardCharsets.ISO_8859_1.encode(command + "\n"), deadline());
    long bytes = 0;
    for (String tail = ""; !tail.endsWith(RESPONSE_END); ) {
      if (bytes >= PeerProtocol.MAX_MESSAGE_BYTES / 2) {
        // A wake-up for each of HAProxy's 16 kB buffers would cost both processes more CPU time.
        runtime.sleep(OUTPUT_PAUSE);
        input =
            input.capacity() < LARGE_INPUT_BYTES ? ByteBuffer.allocate(LARGE_INPUT_BYTES) : input;
      }
      int length = receiveBytes();
      consumer.accept(input.flip());
      bytes += length;
      int last = Math.min(length, RESPONSE_END.length());
      tail =
          tail.substring(Math.max(0, tail.length() - RESPONSE_END.length()))
              + new String(input.array(), length - last, last, StandardCharsets.ISO_8859_1);
    }
    return bytes;
  }

  private String receive() throws IOException, InterruptedException {
    int length = receiveBytes();
    return new String(input.array(), 0, length, StandardCharsets.ISO_8859_1);
  }

  private int receiveBytes() throws IOException, InterruptedException {
    long deadline = deadline();
    int bytes;
    while ((bytes = socket.read(input.clear())) == 0) {
      socket.awaitBefore(SelectionKey.OP_READ, deadline);
    }
    return bytes;
  }

  private long deadline() {
    return runtime.nanoTime() + timeout.toNanos();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
