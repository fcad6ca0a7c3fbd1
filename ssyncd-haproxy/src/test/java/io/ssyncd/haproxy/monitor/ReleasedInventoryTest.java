package io.ssyncd.haproxy.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.haproxy.admin.StickRules;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.testkit.release.RecordedBytes;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.InflaterInputStream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * This build exchanges its list of servers and stick rules with earlier releases. The sample must
 * not change.
 */
class ReleasedInventoryTest {
  private static final String FILE = "inventory.txt";
  private static final String SERVICES_FILE = "haproxy-local-services";
  private static final Set<String> SERVICES = Set.of("cache", "waf");

  /**
   * Records the baseline, for {@code scripts/record-baseline}. The arguments are the output
   * directory and a scratch directory.
   */
  public static void main(String[] args) throws Exception {
    RecordedBytes.write(
        Path.of(args[0], FILE),
        new TreeMap<>(
            Map.of(
                "response",
                Bytes.of(respond(-1)),
                "services",
                Bytes.of(sampleWithServices().encode()),
                "services-file",
                storeServices(Path.of(args[1])))));
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void exchangesEstablishedServices(String release) throws IOException {
    byte[] recorded = RecordedBytes.read(release, FILE).get("services").toArray();
    assertThat(Inventory.decode(recorded)).isEqualTo(sampleWithServices());
    assertThat(inflate(sampleWithServices().encode())).isEqualTo(inflate(recorded));
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void loadsStoredServices(String release, @TempDir Path directory) throws IOException {
    Files.write(
        directory.resolve(SERVICES_FILE),
        RecordedBytes.read(release, FILE).get("services-file").toArray());
    assertThat(new LocalServicesFile(directory).load()).isEqualTo(SERVICES);
  }

  private static Bytes storeServices(Path directory) throws IOException {
    new LocalServicesFile(directory).store(SERVICES);
    return Bytes.of(Files.readAllBytes(directory.resolve(SERVICES_FILE)));
  }

  private static Inventory sampleWithServices() {
    return new Inventory(new TreeMap<>(), List.of(), List.of(), null, false, SERVICES, null);
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void decodesTheResponse(String release) throws IOException {
    assertThat(Inventory.decode(withoutChecksum(recorded(release)))).isEqualTo(sample());
  }

  /** The compressed bytes depend on the version of zlib, so they are not compared. */
  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void sendsTheSameResponse(String release) throws IOException {
    byte[] response = respond(-1);
    assertThat(inflate(withoutChecksum(response)))
        .isEqualTo(inflate(withoutChecksum(recorded(release))));
    assertThat(respond(ByteBuffer.wrap(response).getLong()))
        .as("the response to a member that has the list")
        .isEqualTo(Arrays.copyOf(response, Long.BYTES));
  }

  private static Inventory sample() {
    List<Server> servers =
        Stream.of("UP", "UNCONFIRMED", "RECOVERING", "DOWN", "DISABLED", "UNCHECKED")
            .map(
                health ->
                    new Server(
                        "shop",
                        "web-" + health,
                        7,
                        "10.1.0.11:8080",
                        Server.Health.valueOf(health)))
            .toList();
    StickRules.Rule rule = new StickRules.Rule("match", "req.cook(SID)", "sessions", "http");
    return new Inventory(
        new TreeMap<>(Map.of("sessions", 1024)),
        servers,
        servers.subList(0, 1),
        new StickRules(new TreeMap<>(Map.of("shop", List.of(rule)))),
        /* activeActive= */ true,
        Set.of(),
        null);
  }

  private static byte[] respond(long knownChecksum) {
    InventoryExchange exchange = new InventoryExchange(MemberRuntime.system());
    exchange.publish(sample());
    return exchange.respond(ByteBuffer.allocate(1 + Long.BYTES).putLong(1, knownChecksum).array());
  }

  private static byte[] recorded(String release) throws IOException {
    return RecordedBytes.read(release, FILE).get("response").toArray();
  }

  private static byte[] withoutChecksum(byte[] response) {
    return Arrays.copyOfRange(response, Long.BYTES, response.length);
  }

  private static byte[] inflate(byte[] compressed) throws IOException {
    try (InputStream in = new InflaterInputStream(new ByteArrayInputStream(compressed))) {
      return in.readAllBytes();
    }
  }
}
