package io.ssyncd.system.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.PoundSimulatorProcess;
import io.ssyncd.testkit.ProtocolCaptures;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Replays commands captured from the C++ ssyncd and its control tool, with the same farm and
 * session, and expects identical standard output. Also checks the comparison table in
 * docs/migration/legacy-commands.md.
 */
@Tag("legacy")
class LegacyCommandsTest {
  private static final Pattern LINE =
      Pattern.compile("(\\S.*?)\\s+req=.* resp='.*' rc=(\\d+) stdout='(.*)'");
  private static final Path DOCUMENT = Path.of("../docs/migration/legacy-commands.md");
  private static final String BEGIN = "<!-- checked by LegacyCommandsTest -->\n";
  private static final String END = "<!-- end -->\n";

  /**
   * A session TTL of ten years, so that the captured session with its fixed timestamp does not
   * expire.
   */
  private static final int TTL_SECONDS = 315_360_000;

  private static final String LAST_ACCESS = "1795230000";

  @TempDir static Path dir;
  private static NetworkNamespace kernel;
  private static PairHost host;

  private record Exchange(String words, int exit, String out) {}

  @BeforeAll
  static void start() throws Exception {
    String address = Host.createLoopbackHosts(1).get(0).address();
    if (NetworkNamespace.isRunningAsRoot()) {
      // Use a network namespace, so that the clear commands do not empty this machine's xt_recent
      // tables.
      kernel = NetworkNamespace.create();
      host = PairHost.inNamespace(dir.resolve("a"), kernel.name());
    } else {
      host = PairHost.onLocalMachine(dir.resolve("a"));
    }
    Farm.SimulatedService service =
        new Farm.SimulatedService(
            "s0",
            SimulatorSessionType.HEADER,
            "X-Session",
            TTL_SECONDS,
            List.of(Farm.SimulatedBackend.of("10.0.0.1", 80)));
    Farm farm =
        new Farm("f1", List.of(new Farm.SimulatedListener("127.0.0.1", 0, List.of(service))));
    PoundSimulatorProcess pound = host.startPound(farm, "--clock", LAST_ACCESS);
    pound.runCommand("add 0/0 alpha 0");
    List<String> args = new ArrayList<>(List.of("-M", "--bind", address));
    args.addAll(List.of(host.poundFlags()));
    host.start(args.toArray(String[]::new)).assertSuccess();
  }

  @AfterAll
  static void stop() throws Exception {
    host.close();
    if (kernel != null) {
      kernel.close();
    }
  }

  private static List<Exchange> readCapturedExchanges() throws IOException {
    List<Exchange> all = new ArrayList<>();
    try (InputStream in =
        ProtocolCaptures.class.getResourceAsStream("/vectors/40_ctl_protocol.txt")) {
      String text = new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
      for (String line : text.lines().toList()) {
        Matcher captured = LINE.matcher(line);
        assertThat(captured.matches()).as(line).isTrue();
        all.add(
            new Exchange(
                captured.group(1),
                Integer.parseInt(captured.group(2)),
                captured.group(3).replace("\\n", "\n").replace("\\t", "\t")));
      }
    }
    assertThat(all).hasSize(14);
    return all;
  }

  @Test
  void commandOutputMatchesCapturedLegacyOutput() throws Exception {
    List<Exchange> legacyExchanges = readCapturedExchanges();
    List<Exchange> actualExchanges = new ArrayList<>();
    for (Exchange each : legacyExchanges) {
      ExternalCommand.ExitCodeAndOutput result = host.runCtl(each.words().split(" "));
      actualExchanges.add(new Exchange(each.words(), result.exitCode(), result.stdout()));
      if (each.words().equals("start http f1")) {
        host.await("the session", () -> host.sessionCount("f1") == 1);
      }
    }

    assertThat(actualExchanges).isEqualTo(legacyExchanges);
    assertThat(readDocumentedTable(legacyExchanges, actualExchanges))
        .isEqualTo(formatTable(legacyExchanges, actualExchanges));
  }

  /**
   * Returns the comparison table from the documentation. With {@code -Dssyncd.write-docs=true},
   * rewrites the table first.
   */
  private static String readDocumentedTable(
      List<Exchange> legacyExchanges, List<Exchange> actualExchanges) throws IOException {
    String document = Files.readString(DOCUMENT);
    int from = document.indexOf(BEGIN) + BEGIN.length();
    int to = document.indexOf(END);
    if (Boolean.getBoolean("ssyncd.write-docs")) {
      Files.writeString(
          DOCUMENT,
          document.substring(0, from)
              + formatTable(legacyExchanges, actualExchanges)
              + document.substring(to));
      return formatTable(legacyExchanges, actualExchanges);
    }
    return document.substring(from, to);
  }

  private static String formatTable(
      List<Exchange> legacyExchanges, List<Exchange> actualExchanges) {
    StringBuilder text =
        new StringBuilder("| `ssyncdctl` | old output, exit | new output, exit |\n|---|---|---|\n");
    for (int i = 0; i < legacyExchanges.size(); i++) {
      text.append("| `").append(legacyExchanges.get(i).words()).append("` | ");
      text.append(formatCell(legacyExchanges.get(i)))
          .append(" | ")
          .append(formatCell(actualExchanges.get(i)))
          .append(" |\n");
    }
    return text.toString();
  }

  private static String formatCell(Exchange one) {
    String shown = one.out().replace("\n", "\\n").replace("\t", "\\t");
    return (shown.isEmpty() ? "nothing" : "`" + shown + "`") + ", " + one.exit();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "no-such-verb|64",
        "switch master port|64",
        "switch backup address 10.0.0.1|64",
        "switch master port 9999999|64",
        "stop http nowhere|65",
        "write recent table nowhere|65",
        "clear recent table nowhere|65",
      })
  void reportsErrorsOnStderrAndInTheExitCode(String words, int exit) {
    ExternalCommand.ExitCodeAndOutput result = host.runCtl(words.split(" "));
    assertThat(result.exitCode()).isEqualTo(exit);
    assertThat(result.stdout()).doesNotContain("correclty").doesNotContain("removed");
    assertThat(result.stderr()).isNotBlank();
  }

  @ParameterizedTest
  @CsvSource({"switch master", "switch master port 9999"})
  void switchMasterCommandIsANoOpOnTheLeader(String words) {
    assertThat(host.runCtl(words.split(" ")).assertSuccess().stdout()).isEmpty();
    assertThat(host.runCtl("show", "mode").assertSuccess().stdout()).isEqualTo("master\n");
  }
}
