package io.ssyncd.ctl.view;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.StatusResponse;
import io.ssyncd.ctl.Main;
import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.socket.ControlSocket;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the requests and output of ssyncdctl for nft and custom records, which the C++ ssyncdctl
 * did not support.
 */
class RecordKindCommandsTest {
  private static final String MAP = "inet shop clients";

  @TempDir Path dir;
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();
  private ObjectNode lastRequest = document();

  private static ObjectNode document() {
    return JsonNodeFactory.instance.objectNode();
  }

  @Test
  void acceptsNftMapNameAsThreeArgumentsOrOneQuotedArgument() throws IOException {
    for (String command : List.of("show", "count", "clear", "write")) {
      assertThat(run(document(), command, "nft", "inet", "shop", "clients")).isEqualTo(ExitCode.OK);
      assertThat(lastRequest.path("scope").asText()).as(command).isEqualTo(MAP);
      run(document(), command, "nft", "ip kube affinity-x/shop:http");
      assertThat(lastRequest.path("scope").asText())
          .as(command)
          .isEqualTo("ip kube affinity-x/shop:http");
      run(document(), command, "nft");
      assertThat(lastRequest.has("scope")).as(command).isFalse();
      assertThat(run(document(), command, "nft", "clients")).isEqualTo(ExitCode.USAGE);
      assertThat(err()).contains("FAMILY TABLE MAP");
    }
  }

  @Test
  void startAndStopApplyToNftablesAsAWhole() throws IOException {
    assertThat(run(document().put("first", false), "stop", "nft")).isEqualTo(ExitCode.OK);
    assertThat(out()).isEqualTo("stopping nft sync service\n\n");
    assertThat(run(document(), "start", "nft", "shop")).isEqualTo(ExitCode.OK);
    assertThat(run(document(), "stop", "haproxy", "shop")).isEqualTo(ExitCode.USAGE);
    assertThat(err()).contains("takes no name");
  }

  @Test
  void clearReportsRemovedRecordsPerMapOrTable() throws IOException {
    ObjectNode emptied = document();
    emptied.putObject("emptied").put(MAP, 7);
    run(emptied, "clear", "nft", MAP, "--yes");
    assertThat(err())
        .isEqualTo(
            "Cleared the nft elements of map inet shop clients.\n"
                + "map inet shop clients: 7 elements removed from this host's kernel\n");
    run(emptied, "clear", "custom", "--yes");
    assertThat(err()).startsWith("Cleared the custom entries of all tables.\n");
    assertThat(err()).doesNotContain("kernel");
    run(emptied, "clear", "recent", "--yes");
    assertThat(err())
        .endsWith("table inet shop clients: 7 entries removed from this host's kernel\n");
  }

  /**
   * Existing scripts compare the output for http and recent records, so those lines must come first
   * and stay unchanged.
   */
  @Test
  void writeAllCommandPrintsNftablesResultLast() throws IOException {
    String legacyOutput =
        "http session data written correclty\nwriting datarecent data written correclty\n";
    ObjectNode report = document().put("result", "ok");
    run(report, "write", "all");
    assertThat(out()).isEqualTo(legacyOutput);
    assertThat(lastRequest.path("kinds"))
        .extracting(JsonNode::asText)
        .containsExactly("http", "recent");

    report.putArray("scopes").addObject().put("kind", "nft").put("scope", MAP).put("applied", 3);
    run(report, "write", "all");
    assertThat(out()).isEqualTo(legacyOutput + "nft data written\n");

    run(report, "write", "nft");
    assertThat(out()).isEqualTo("nft data written\n");
    assertThat(err()).contains("nft inet shop clients: 3 written");
  }

  @Test
  void statusShowsWildcardAsAllTablesOrAllMaps() {
    ObjectNode status = document();
    for (String kind : List.of("http", "recent", "nft", "custom")) {
      status.withArray("sources").addObject().put("kind", kind).put("scope", "*");
    }
    assertThat(
            FarmAndTableStatusText.format(
                ResponseJson.read(status, StatusResponse.class),
                Instant.EPOCH,
                10,
                /* verbose= */ true))
        .contains("\nhttp * ", "recent (all tables) ", "nft (all maps) ", "custom (all tables) ");
  }

  private int run(ObjectNode result, String... command) throws IOException {
    out.reset();
    err.reset();
    Path path = dir.resolve("s.sock");
    ControlRequestDispatcher daemon =
        (request, reply) -> {
          lastRequest = request;
          reply.sendResult(ExitCode.OK, result);
        };
    try (ControlSocket socket =
        new ControlSocket(
            path, PosixFilePermissions.fromString("rw-------"), Optional.empty(), daemon)) {
      socket.start();
      String[] args = new String[command.length + 2];
      args[0] = "--socket";
      args[1] = path.toString();
      System.arraycopy(command, 0, args, 2, command.length);
      return Main.run(
          new PrintStream(out, true, StandardCharsets.UTF_8),
          new PrintStream(err, true, StandardCharsets.UTF_8),
          args);
    }
  }

  private String out() {
    return out.toString(StandardCharsets.UTF_8);
  }

  private String err() {
    return err.toString(StandardCharsets.UTF_8);
  }
}
