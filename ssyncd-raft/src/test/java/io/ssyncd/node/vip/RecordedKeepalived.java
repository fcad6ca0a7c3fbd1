package io.ssyncd.node.vip;

import io.ssyncd.node.NodeConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The host that the script record-dump builds, with a keepalived that replays a dump. */
final class RecordedKeepalived implements VipWatch.HostNetworkState, KeepalivedDumpSource {
  static final String TRACK_FILE = "/run/ssyncd/ready";
  private static final Path DUMPS = Path.of("src/test/resources/io/ssyncd/node/vip");

  final AtomicInteger requests = new AtomicInteger();
  final Set<InetAddress> heldAddresses = ConcurrentHashMap.newKeySet();
  volatile Set<String> sockets = Set.of("0");
  volatile @Nullable String dump = text();
  volatile List<HostInterface> interfaces =
      List.of(
          hostInterface("lo", true, "127.0.0.1/8"),
          hostInterface("eth0", true, "10.0.0.1/24", "fd00::1/64", "fe80::1/64"),
          hostInterface("eth1", true, "10.1.0.1/24", "fe80::2/64"),
          hostInterface("eth2", true, "10.128.0.1/9"));

  /** Returns one dump, with the password that versions such as 2.2.7 do not mask. */
  static String text() {
    return read(DUMPS.resolve("keepalived-2.4.3.data")).replace("********", "hunter2");
  }

  /** Returns the dumps of all recorded versions of keepalived. */
  static List<String> allTexts() {
    try (Stream<Path> files = Files.list(DUMPS)) {
      return files
          .filter(file -> file.toString().endsWith(".data"))
          .map(RecordedKeepalived::read)
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static InetAddress ip(String literal) {
    try {
      return InetAddress.getByName(literal);
    } catch (UnknownHostException e) {
      throw new UncheckedIOException(e);
    }
  }

  static HostInterface hostInterface(String name, boolean up, String... addresses) {
    return new HostInterface(
        name,
        up,
        Stream.of(addresses)
            .map(each -> each.split("/", 2))
            .map(parts -> new HostInterface.Address(ip(parts[0]), Integer.parseInt(parts[1])))
            .toList());
  }

  /**
   * @param trackFile null if leadership follows the VIP
   * @param vips separated by spaces
   */
  static NodeConfig.Promotion settings(@Nullable String trackFile, String vips, String... names) {
    return new NodeConfig.Promotion(
        Stream.of(vips.split(" ", -1))
            .filter(each -> !each.isEmpty())
            .map(RecordedKeepalived::ip)
            .toList(),
        Optional.ofNullable(trackFile).map(Path::of),
        Duration.ofSeconds(10),
        NodeConfig.Gate.PRIORITY,
        new NodeConfig.Following(
            trackFile == null,
            Optional.of(Path.of("/run/fifo")),
            List.of(names),
            Duration.ofSeconds(5)),
        NodeConfig.Probes.NONE,
        /* checksKeepalived= */ true);
  }

  /** Reloads keepalived; a null dump makes requests fail. */
  void reload(@Nullable String newDump) {
    dump = newDump;
    sockets = Set.of(sockets + "+");
  }

  @Override
  public boolean hasAddress(InetAddress address) {
    return heldAddresses.contains(address);
  }

  @Override
  public List<HostInterface> interfaces() {
    return interfaces;
  }

  @Override
  public Optional<KeepalivedDumpSource> keepalived() {
    return Optional.of(this);
  }

  @Override
  public Set<String> vrrpSockets() {
    return sockets;
  }

  @Override
  public KeepalivedDump requestDump(List<Path> extraDirectories) throws IOException {
    requests.incrementAndGet();
    String text = dump;
    if (text == null) {
      throw new IOException("no dump");
    }
    return KeepalivedDump.parse(text).orElseThrow();
  }
}
