package io.ssyncd.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.JsonText;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.socket.ControlSocket;
import io.ssyncd.node.warning.ClientDataRedactor;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SupportTest {
  private static final String CLIENT = "192.0.2.77";
  private static final String TOKEN = "token-of-the-hook";

  @TempDir Path dir;
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  private int run(Path archive) throws IOException {
    Path log =
        Files.writeString(
            dir.resolve("ssyncd.log"),
            "WARN Any: any wording "
                + ClientDataRedactor.markAsPrivateText("a\n" + CLIENT)
                + "\nssyncd: /etc/ssyncd/ssyncd.conf:7: unexpected token "
                + TOKEN
                + "\nWARN Installer: /bin/check: the program exited with code 1: "
                + TOKEN
                + "\nWARN Transport: /10.0.0.1:7777: refused"
                + "\nWARN RecentSink: recent T1 is not complete, for example: "
                + CLIENT
                + "\nINFO Hooks: hook changed: token="
                + CLIENT
                + "\nlast line\n");
    return Main.run(
        new PrintStream(out, true, StandardCharsets.UTF_8),
        new PrintStream(err, true, StandardCharsets.UTF_8),
        "--socket=" + dir.resolve("s.sock"),
        "-o",
        "json",
        "support",
        "--config=" + dir.resolve("ssyncd.conf"),
        "--log-file=" + log,
        archive.toString());
  }

  private static String text(ZipFile zip, String name) throws IOException {
    return new String(
        zip.getInputStream(zip.getEntry(name)).readAllBytes(), StandardCharsets.UTF_8);
  }

  private static ObjectNode status() {
    ObjectNode status = JsonNodeFactory.instance.objectNode().put("node", "lb1");
    status.put("fieldOfALaterRelease", TOKEN);
    status
        .putArray("sinks")
        .addObject()
        .putArray("lastReport")
        .addObject()
        .put("refused", 1)
        .putArray("examples")
        .add(CLIENT);
    status
        .putArray("warnings")
        .addObject()
        .put("code", "nft-type-differs")
        .put("text", "map m cannot have 2 elements: \"a\" " + CLIENT + " is of another type");
    status
        .withArray("warnings")
        .addObject()
        .put("code", "files-differ")
        .put("text", "any wording " + ClientDataRedactor.markAsPrivateText(CLIENT));
    return status;
  }

  @Test
  void supportArchiveIsOwnerOnlyAndOmitsSecretsAndClientAddresses() throws Exception {
    Files.writeString(
        dir.resolve("ssyncd.conf"),
        """
        ssyncd {
          node = lb1
          cluster { tls { enabled = false }, members { lb1 { address = "127.0.0.1:7777" } } }
          hooks { any = ["/bin/true", --bearer, %s] }
          metrics { listen = off }
        }
        """
            .formatted(TOKEN));
    Path archive = dir.resolve("support.zip");
    try (ControlSocket socket =
        new ControlSocket(
            dir.resolve("s.sock"),
            PosixFilePermissions.fromString("rw-------"),
            Optional.empty(),
            (request, reply) -> reply.sendResult(ExitCode.DEGRADED, status()))) {
      socket.start();
      assertThat(run(archive)).as("%s", err).isEqualTo(ExitCode.OK);
    }
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(archive)))
        .isEqualTo("rw-------");
    try (ZipFile zip = new ZipFile(archive.toFile())) {
      assertThat(text(zip, "configuration.txt"))
          .contains(
              "hooks.any = (left out)\n",
              "cluster.members.lb1.address = 127.0.0.1:7777\n",
              "promotion.deadline = 10 s\n");
      assertThat(text(zip, "status.json"))
          .contains(
              "\"refused\":1", "\"node\":\"lb1\"", "nft-type-differs", "any wording (left out)");
      assertThat(text(zip, "metrics.txt")).contains("metrics.listen = off");
      assertThat(text(zip, "log.txt"))
          .contains("ssyncd.conf:7: (left out)", "10.0.0.1:7777: refused")
          .endsWith("for example: (left out)\nINFO Hooks: hook changed: (left out)\nlast line\n");
      assertThat(text(zip, "kernel.txt")).contains("/proc/uptime: ");
      assertThat(text(zip, "versions.txt")).contains("java.runtime.version: ");
      List<String> all = new ArrayList<>();
      for (ZipEntry each : Collections.list(zip.entries())) {
        all.add(text(zip, each.getName()));
      }
      assertThat(all).noneMatch(text -> text.contains(CLIENT) || text.contains(TOKEN));
    }
    JsonNode result = JsonText.parse(out.toString(StandardCharsets.UTF_8));
    assertThat(result.path("missing").has("metrics.txt")).isTrue();
    assertThat(result.path("missing").has("status.json")).isFalse();
  }

  @Test
  void createsSupportArchiveWhenDaemonIsNotRunning() throws Exception {
    Path archive = dir.resolve("support.zip");
    assertThat(run(archive)).isEqualTo(ExitCode.OK);
    JsonNode missing = JsonText.parse(out.toString(StandardCharsets.UTF_8)).path("missing");
    assertThat(missing.path("status.json").asText()).contains("ssyncd is not running here");
    assertThat(missing.path("configuration.txt").asText()).contains("does not exist");
    assertThat(run(archive)).isEqualTo(ExitCode.CANNOT_CREATE);
  }
}
