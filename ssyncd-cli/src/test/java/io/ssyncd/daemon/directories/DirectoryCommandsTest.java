package io.ssyncd.daemon.directories;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.ssyncd.cli.response.DirectoryResponse.Comparison;
import io.ssyncd.cli.response.DirectoryResponse.Listing;
import io.ssyncd.cli.response.DirectoryStatusResponse;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.ctl.view.DirectoryText;
import io.ssyncd.daemon.control.RecordingReply;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotConfiguredHandlers;
import io.ssyncd.directories.Directories;
import io.ssyncd.directories.DirectoryStatus;
import io.ssyncd.directories.DirectoryStatus.State;
import io.ssyncd.directories.KeptFile;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the commands, their text and the metrics of shared directories against a fake service. */
@Timeout(60)
class DirectoryCommandsTest {
  private static final String HOSTILE = "<img src=x>  \u001b[2J.php";
  private static final String SHOWN = "<img src=x>  \\x1b[2J.php";

  private final List<String> calls = new CopyOnWriteArrayList<>();
  private final DirectoryControlAndMonitoring part = new DirectoryControlAndMonitoring(new Fake());
  private List<DirectoryStatus> statuses = List.of(status("up", State.CURRENT, 0));
  private List<Directories.Difference> differences = List.of();
  private List<String> problems = List.of();
  private CompletableFuture<String> refusal = CompletableFuture.completedFuture("");

  private static DirectoryStatus status(String name, State state, int failed) {
    return new DirectoryStatus(
        name,
        Path.of("/srv/private"),
        state,
        "",
        false,
        1200,
        3 << 20,
        1300,
        false,
        4,
        48_800,
        Duration.ofSeconds(6),
        state == State.HELD ? 500 : 0,
        0,
        7,
        800,
        3,
        false,
        9,
        0,
        failed,
        failed == 0 ? List.of() : List.of(new DirectoryStatus.Failure(HOSTILE, "is a device")),
        failed,
        failed == 0 ? List.of() : List.of(HOSTILE),
        2048,
        List.of(new DirectoryStatus.Peer("b", "", Duration.ZERO, 11, false)));
  }

  private RecordingReply send(String verb, String request) throws Exception {
    return send(
        verb,
        request,
        new RecordingReply(new ControlClientCredentials("op", ControlAccessRole.GROUP)));
  }

  private RecordingReply send(String verb, String request, RecordingReply reply) throws Exception {
    ObjectNode json = (ObjectNode) new ObjectMapper().readTree(request.replace('\'', '"'));
    part.controlHandlers().get("directories-" + verb).handle(json, reply);
    return reply;
  }

  @Test
  void statusShowsTheProgressOfAFirstCopy() throws Exception {
    assertThat(send("status", "{}").exit).isEqualTo(ExitCode.OK);
    statuses = List.of(status("up", State.FIRST_COPY, 0));
    RecordingReply reply = send("status", "{}");
    assertThat(reply.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(
            DirectoryText.formatStatus(
                ResponseJson.read(reply.result, DirectoryStatusResponse.class)))
        .isEqualTo(
            """
            up: first copy, 48,800 changes to fetch; 1,200 files, 3.0 MiB
              Path       /srv/private
              Local      4 changes to publish
              Received   2.0 KiB since the daemon started
              Trash      7 files, 800 B; 3 files dropped for lack of space
              Member     b: 11 changes to read
            """);
  }

  @Test
  void statusNamesBothWaysToEndAHeldDeletion() throws Exception {
    statuses = List.of(status("up", State.HELD, 0));
    assertThat(
            DirectoryText.formatStatus(
                ResponseJson.read(send("status", "{}").result, DirectoryStatusResponse.class)))
        .contains(
            "HOLDING 500 deleted or replaced files",
            "directories confirm up\n",
            "directories restore up\n");
  }

  @Test
  void fileNamesReachNeitherViewersNorTheStatusPage() throws Exception {
    statuses = List.of(status("up", State.CURRENT, 1));
    RecordingReply operator = send("status", "{}");
    assertThat(operator.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(
            DirectoryText.formatStatus(
                ResponseJson.read(operator.result, DirectoryStatusResponse.class)))
        .contains(SHOWN + ": is a device")
        .doesNotContain("\u001b");
    assertThat(send("status", "{}", new RecordingReply()).result.toString())
        .contains("\"failed\":1")
        .doesNotContain("img");
    assertThat(ResponseJson.write(part.addSummary(ServiceSummaries.NONE)).toString())
        .contains("\"failed\":1")
        .doesNotContain("img", "private");
    assertThat(part.controlHandlers().keySet())
        .isEqualTo(NotConfiguredHandlers.directories().keySet())
        .filteredOn(ControlAccessRole.VIEWERS::allowsCommand)
        .containsExactly("directories-status");
  }

  @Test
  void nameMayBeOmittedOnlyWithOneDirectory() throws Exception {
    assertThat(send("confirm", "{}").exit).isEqualTo(ExitCode.OK);
    assertThat(send("confirm", "{'set': 'x'}").error).endsWith("named \"x\", only up");
    statuses = List.of(status("up", State.CURRENT, 0), status("www", State.CURRENT, 0));
    assertThat(send("confirm", "{}").exit).isEqualTo(ExitCode.USAGE);
    statuses = List.of();
    assertThat(send("confirm", "{}").exit).isEqualTo(ExitCode.REFUSED);
    assertThat(calls).containsExactly("confirm up");
  }

  @Test
  void passesArgumentsToTheService() throws Exception {
    send("conflicts", "{'path': './a'}");
    send("trash", "{'path': '.hidden'}");
    send("empty-trash", "{'path': './cache'}");
    send("dismiss", "{'path': 'a'}");
    send("restore", "{'path': '.', 'sinceSeconds': 7200}");
    send("restore", "{'path': 'a', 'id': 'b:1'}");
    send("refill", "{}");
    send("choose", "{'member': 'b'}");
    send("verify", "{'quick': true}");
    assertThat(calls)
        .containsExactly(
            "list up a true",
            "list up .hidden false",
            "empty up cache",
            "dismiss up a",
            "restore up   2 h",
            "restore up a b:1 always",
            "refill up",
            "choose up b",
            "verify up false");
  }

  @Test
  void incompleteResultsNeverExitWithZero() throws Exception {
    assertThat(send("verify", "{}").exit).isEqualTo(ExitCode.OK);
    problems = List.of("c did not respond.");
    for (String verb : List.of("restore", "trash", "empty-trash", "dismiss", "verify")) {
      assertThat(send(verb, "{}").exit).as(verb).isEqualTo(ExitCode.TRY_AGAIN);
    }
    assertThat(
            DirectoryText.formatComparison(
                ResponseJson.read(send("verify", "{}").result, Comparison.class)))
        .startsWith("up: NOT PROVEN EQUAL");
    differences =
        List.of(new Directories.Difference(HOSTILE, new TreeMap<>(Map.of("b", "absent"))));
    RecordingReply different = send("verify", "{}");
    assertThat(different.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(
            DirectoryText.formatComparison(ResponseJson.read(different.result, Comparison.class)))
        .isEqualTo(
            "up: DIFFERENT\n  a: 3 entries\n" + SHOWN + "\n  b: absent\n! c did not respond.\n");
  }

  @Test
  void listingPrintsWholePathsAndIds() throws Exception {
    assertThat(
            DirectoryText.formatListing(
                ResponseJson.read(send("trash", "{}").result, Listing.class), "None."))
        .isEqualTo(
            SHOWN
                + "\n  deleted at 1970-01-01T00:00:00Z, 5 B, kept on b, ID b:1\n"
                + "! More files match. Give a path to narrow the list.\n");
  }

  @Test
  void longCommandSendsProgressUntilItEnds() throws Exception {
    refusal = new CompletableFuture<>();
    RecordingReply reply =
        new RecordingReply() {
          @Override
          public void flush() {
            refusal.complete("nothing is held");
          }
        };
    send("confirm", "{}", reply);
    assertThat(reply.items).isNotEmpty();
    assertThat(reply.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(reply.error).isEqualTo("nothing is held");
  }

  @Test
  void exportsMetricsByDirectoryAndMember() {
    Map<String, Double> values = new TreeMap<>();
    for (var metric : part.metricsCollector().collect()) {
      for (var point : metric.getDataPoints()) {
        if (point instanceof GaugeDataPointSnapshot gauge) {
          values.put(metric.getMetadata().getName() + point.getLabels(), gauge.getValue());
        } else if (point instanceof CounterDataPointSnapshot counter) {
          values.put(metric.getMetadata().getName() + point.getLabels(), counter.getValue());
        }
      }
    }
    assertThat(values)
        .containsEntry("ssyncd_directory_state{set=\"up\",state=\"current\"}", 1.0)
        .containsEntry("ssyncd_directory_state{set=\"up\",state=\"first-copy\"}", 0.0)
        .containsEntry("ssyncd_directory_lag_seconds{set=\"up\"}", 6.0)
        .containsEntry("ssyncd_directory_trash_dropped{set=\"up\"}", 3.0)
        .containsEntry("ssyncd_directory_peer_to_fetch{member=\"b\",set=\"up\"}", 11.0);
  }

  private final class Fake implements Directories {
    private Result record(String... call) throws IOException {
      calls.add(String.join(" ", call));
      if (!refusal.join().isEmpty()) {
        throw new RefusedException(refusal.join());
      }
      return new Result(2, problems);
    }

    @Override
    public List<DirectoryStatus> status() {
      return statuses;
    }

    @Override
    public List<Warning> warnings() {
      return List.of();
    }

    @Override
    public Listing listKept(String name, String path, boolean conflicts) throws IOException {
      record("list", name, path, Boolean.toString(conflicts));
      KeptFile file =
          new KeptFile(
              "b", "b:1", HOSTILE, KeptFile.Reason.DELETED, Instant.EPOCH, 5, Instant.EPOCH, "x");
      return new Listing(List.of(file), true, problems);
    }

    @Override
    public Result emptyTrash(String name, String path) throws IOException {
      return record("empty", name, path);
    }

    @Override
    public Result dismissConflicts(String name, String path) throws IOException {
      return record("dismiss", name, path);
    }

    @Override
    public Result restore(String name, String path, String id, Instant since) throws IOException {
      String age = Duration.between(since, Instant.now().plusSeconds(60)).toHours() + " h";
      return record("restore", name, path, id, since.equals(Instant.EPOCH) ? "always" : age);
    }

    @Override
    public Result refill(String name) throws IOException {
      return record("refill", name);
    }

    @Override
    public Result choose(String name, String member) throws IOException {
      return record("choose", name, member);
    }

    @Override
    public Result confirm(String name) throws IOException {
      return record("confirm", name);
    }

    @Override
    public Comparison verify(String name, boolean readContents) throws IOException {
      record("verify", name, Boolean.toString(readContents));
      return new Comparison(new TreeMap<>(Map.of("a", 3L)), differences, problems);
    }

    @Override
    public void close() {}
  }
}
