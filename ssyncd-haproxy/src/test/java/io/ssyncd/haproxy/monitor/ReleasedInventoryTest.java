package io.ssyncd.haproxy.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.haproxy.admin.StickRules;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.testkit.release.EarlierReleases;
import io.ssyncd.testkit.release.RecordedBytes;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.InflaterInputStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * This build exchanges its list of servers and stick rules with earlier releases. The sample must
 * not change.
 */
class ReleasedInventoryTest {
  private static final String FILE = "inventory.txt";

  /** Records the baseline in the given directory, for {@code scripts/record-baseline}. */
  public static void main(String[] args) throws Exception {
    RecordedBytes.write(Path.of(args[0], FILE), Map.of("response", Bytes.of(respond(-1))));
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void decodesTheResponse(String release) throws IOException {
    assertThat(Inventory.decode(withoutChecksum(recorded(release)))).isEqualTo(sample());
  }

  /** The compressed bytes depend on the version of zlib, so they are not compared. */
  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void sendsTheSameResponse(String release) throws IOException {
    byte[] response = respond(-1);
    assertThat(inflate(response)).isEqualTo(inflate(recorded(release)));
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
        /* activeActive= */ true);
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

  private static byte[] inflate(byte[] response) throws IOException {
    try (InputStream in =
        new InflaterInputStream(new ByteArrayInputStream(withoutChecksum(response)))) {
      return in.readAllBytes();
    }
  }
}
