package io.ssyncd.daemon.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.ServiceSummaries;
import io.ssyncd.daemon.control.RecordingReply;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotConfiguredHandlers;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.DatasetStatus;
import io.ssyncd.data.Datasets;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the dataset control commands and metrics against a fake dataset service. */
@Timeout(60)
class DatasetControlAndMonitoringTest {
  private static final GenerationName NAME = new GenerationName(7, 812);
  private static final Generation NEWEST =
      new Generation(new DatasetSnapshot(NAME, "id", 1), 1000, 2000, 3);
  private static final DatasetStatus NOT_STARTED =
      new DatasetStatus(
          "new",
          null,
          false,
          List.of(),
          "",
          List.of(),
          List.of(
              new DatasetStatus.Replica(
                  "lb2", true, DatasetStatus.ReplicaSyncState.NONE, null, null, 0)),
          List.of(),
          -1,
          0,
          0);

  private final List<String> receivedCommands = new CopyOnWriteArrayList<>();
  private final DatasetControlAndMonitoring part =
      new DatasetControlAndMonitoring(new FakeDatasets(), true);
  private final Map<String, ControlHandler> handlers = part.controlHandlers();
  private List<DatasetStatus> sets =
      List.of(www(true, true, DatasetStatus.ReplicaSyncState.SAME), NOT_STARTED);
  private CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
  private Optional<IOException> failure = Optional.empty();

  private static DatasetStatus www(
      boolean serving, boolean reachable, DatasetStatus.ReplicaSyncState state) {
    var copy = new DatasetStatus.Replica("lb2", reachable, state, NAME, Duration.ofMillis(4500), 9);
    return new DatasetStatus(
        "www",
        "lb1",
        serving,
        List.of(),
        "started",
        List.of(NEWEST),
        List.of(copy),
        List.of("www.lost-3"),
        100,
        20,
        2);
  }

  private static ObjectNode json(String text) throws IOException {
    return (ObjectNode) new ObjectMapper().readTree(text.replace('\'', '"'));
  }

  private RecordingReply sendRequest(String command, String request) throws Exception {
    RecordingReply reply = new RecordingReply();
    handlers.get(command).handle(json(request), reply);
    return reply;
  }

  @Test
  void statusReportsAllFieldsWithNullForUnknownValues() throws Exception {
    RecordingReply reply = sendRequest("data-status", "{}");
    String expected =
        """
        {'version': 1, 'sets': [
          {'name': 'www', 'live': 'lb1', 'serving': true, 'origin': 'started',
           'generation': '7-812', 'generations': [{'name': '7-812', 'at': '1970-01-01T00:00:01Z'}],
           'copies': [{'member': 'lb2', 'reachable': true, 'state': 'same', 'holds': '7-812',
                       'ageSeconds': 4, 'bytesBehind': 9}],
           'failing': [], 'aside': ['www.lost-3'], 'freeBytes': 100},
          {'name': 'new', 'live': null, 'serving': false, 'origin': '',
           'generation': null, 'generations': [],
           'copies': [{'member': 'lb2', 'reachable': true, 'state': 'none', 'holds': null,
                       'ageSeconds': null, 'bytesBehind': 0}],
           'failing': [], 'aside': [], 'freeBytes': null}]}
        """;
    assertThat(reply.result.toString()).isEqualTo(json(expected).toString());
    assertThat(reply.exit).isEqualTo(ExitCode.REFUSED);
    assertThat(ResponseJson.write(part.addSummary(ServiceSummaries.NONE)).path("data"))
        .isEqualTo(reply.result.path("sets"));
    assertThat(sendRequest("data-status", "{'set': 'other'}").error)
        .contains("no dataset", "other");
  }

  @ParameterizedTest
  @CsvSource({
    "true, true, SAME, 0",
    "false, true, SAME, 65",
    "true, false, SAME, 65",
    "true, true, BEHIND, 65"
  })
  void datasetIsHealthyOnlyIfOnlineWithAllReplicasUpToDate(
      boolean serving, boolean reachable, DatasetStatus.ReplicaSyncState state, int exit)
      throws Exception {
    sets = List.of(www(serving, reachable, state), NOT_STARTED);
    assertThat(sendRequest("data-status", "{'set': 'www'}").exit).isEqualTo(exit);
  }

  @Test
  void datasetIsUnhealthyWhenLeaderFailsToTakeSnapshots() throws Exception {
    sets =
        List.of(
            new DatasetStatus(
                "www",
                "lb1",
                true,
                List.of("lb1"),
                "",
                List.of(NEWEST),
                sets.get(0).replicas(),
                List.of(),
                0,
                0,
                1));
    assertThat(sendRequest("data-status", "{}").exit).isEqualTo(ExitCode.REFUSED);
  }

  @Test
  void forwardsCommandsToDatasetService() throws Exception {
    for (String command : List.of("data-start", "data-snapshot", "data-pull")) {
      assertThat(sendRequest(command, "{'set': 'www', 'force': true}").result)
          .isEqualTo(json("{'version': 1, 'set': 'www', 'generation': '7-812'}"));
      assertThatThrownBy(() -> sendRequest(command, "{}"))
          .isInstanceOf(IllegalArgumentException.class);
    }
    assertThat(sendRequest("data-drop", "{'name': 'x', 'dryRun': true}").result)
        .isEqualTo(json("{'version': 1, 'name': 'x', 'dryRun': true, 'dropped': ['t/c/x']}"));
    assertThat(receivedCommands)
        .containsExactly("start www true", "snapshot www", "pull www", "drop x true");
  }

  @ParameterizedTest
  @CsvSource({"REFUSED, 65", "FULL, 75", "FAILED, 75"})
  void exitCodeDistinguishesRefusalFromRetryableFailure(
      DatasetException.FailureReason reason, int exit) throws Exception {
    failure = Optional.of(new DatasetException(reason, "why"));
    RecordingReply reply = sendRequest("data-pull", "{'set': 'www'}");
    assertThat(reply.exit).isEqualTo(exit);
    assertThat(reply.error).isEqualTo("why");
  }

  @Test
  void sendsProgressWhileCommandRuns() throws Exception {
    done = new CompletableFuture<>();
    RecordingReply reply =
        new RecordingReply() {
          @Override
          public void flush() {
            done.complete(null);
          }
        };
    handlers.get("data-pull").handle(json("{'set': 'www'}"), reply);
    assertThat(reply.items).isNotEmpty();
    assertThat(reply.exit).isZero();
  }

  @Test
  void interruptedCommandsStillCountTowardsConcurrencyLimit() throws Exception {
    done = new CompletableFuture<>();
    for (int i = 0; i < DatasetHandlers.MAX_CONCURRENT_COMMANDS; i++) {
      Thread.currentThread().interrupt();
      assertThatThrownBy(() -> sendRequest("data-pull", "{'set': 'www'}"))
          .isInstanceOf(InterruptedException.class);
    }
    assertThat(sendRequest("data-pull", "{'set': 'www'}").exit).isEqualTo(ExitCode.TRY_AGAIN);
    done.complete(null);
  }

  @Test
  void dataCommandsReportConfigurationErrorWithoutDataSection() throws Exception {
    assertThat(NotConfiguredHandlers.datasets()).containsOnlyKeys(handlers.keySet());
    RecordingReply reply = new RecordingReply();
    NotConfiguredHandlers.datasets().get("data-status").handle(json("{}"), reply);
    assertThat(reply.exit).isEqualTo(ExitCode.CONFIGURATION);
  }

  @Test
  void metricsOmitUnknownValues() {
    List<String> points = new ArrayList<>();
    for (MetricSnapshot metric : part.metricsCollector().collect()) {
      for (var point : metric.getDataPoints()) {
        double value =
            point instanceof GaugeDataPointSnapshot gauge
                ? gauge.getValue()
                : ((CounterDataPointSnapshot) point).getValue();
        points.add(metric.getMetadata().getName() + point.getLabels() + " " + value);
      }
    }
    assertThat(points)
        .containsExactlyInAnyOrder(
            "ssyncd_data_age_seconds{member=\"lb2\",set=\"www\"} 4.5",
                "ssyncd_data_free_bytes{set=\"www\"} 100.0",
            "ssyncd_data_bytes{set=\"www\"} 20.0", "ssyncd_data_bytes{set=\"new\"} 0.0",
            "ssyncd_data_failures{set=\"www\"} 2.0", "ssyncd_data_failures{set=\"new\"} 0.0");
  }

  private final class FakeDatasets implements Datasets {
    private Generation command(String what) throws IOException {
      receivedCommands.add(what);
      done.join();
      if (failure.isPresent()) {
        throw failure.get();
      }
      return NEWEST;
    }

    @Override
    public List<DatasetStatus> status() {
      return sets;
    }

    @Override
    public List<Warning> warnings() {
      return List.of();
    }

    @Override
    public Generation startReplication(String set, boolean force) throws IOException {
      return command("start " + set + " " + force);
    }

    @Override
    public Generation takeSnapshot(String set) throws IOException {
      return command("snapshot " + set);
    }

    @Override
    public Generation updateLocalReplica(String set) throws IOException {
      return command("pull " + set);
    }

    @Override
    public List<String> dropPreservedCopy(String name, boolean dryRun) throws IOException {
      command("drop " + name + " " + dryRun);
      return List.of("t/c/" + name);
    }

    @Override
    public void close() {}
  }
}
