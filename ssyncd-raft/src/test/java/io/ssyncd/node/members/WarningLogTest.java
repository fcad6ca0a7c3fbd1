package io.ssyncd.node.members;

import static ch.qos.logback.classic.Level.ERROR;
import static ch.qos.logback.classic.Level.INFO;
import static ch.qos.logback.classic.Level.WARN;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Audience;
import io.ssyncd.log.CapturedLog;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.node.warning.WarningCatalogue;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated
class WarningLogTest {
  private static final Warning NO_QUORUM = new Warning("no-quorum", "Alone.");
  private static final Warning LOW = new Warning("disk-low", "Low.");

  private final CapturedLog log = CapturedLog.startCapturing(WarningRegistry.class);
  private WarningLog warnings = new WarningLog("a", Audience.OPERATOR, List.of(), 0);
  private long nanos;

  @AfterEach
  void stopCapturing() {
    log.close();
  }

  private void sampleFor(int seconds, Warning... present) {
    for (int i = 0; i < seconds; i++) {
      warnings.update(new WarningRegistry("a").collect(List.of(present)), nanos);
      nanos += 1_000_000_000;
    }
  }

  @Test
  void logsTheStartAndTheEndOnceAlthoughANumberChanges() {
    for (int i = 0; i < 100; i++) {
      sampleFor(1, new Warning("disk-low", i + " MiB"));
    }
    sampleFor(100);

    assertThat(log.messagesAt(WARN)).containsExactly("disk-low: 0 MiB");
    assertThat(log.messagesAt(INFO)).containsExactly("disk-low has cleared.");
  }

  @Test
  void logsEachNewCauseOnceUpToALimit() {
    for (String cause : List.of("Missing.", "Denied.", "Missing.", "Denied.")) {
      sampleFor(2, new Warning("pound-unreachable", cause));
    }
    assertThat(log.messagesAt(WARN))
        .containsExactly("pound-unreachable: Missing.", "pound-unreachable: Denied.");

    for (int i = 1; i < 100; i++) {
      sampleFor(1, new Warning("pound-unreachable", "x".repeat(i)));
    }
    assertThat(log.messagesAt(WARN)).hasSize(10);
  }

  @Test
  void ignoresAStartAndAnElectionButNotALastingFault() {
    sampleFor(30, NO_QUORUM);
    sampleFor(1);
    sampleFor(10, NO_QUORUM);
    assertThat(log.messagesAt(ERROR)).isEmpty();
    assertThat(log.messagesAt(INFO)).isEmpty();

    sampleFor(1, NO_QUORUM);
    assertThat(log.messagesAt(ERROR)).containsExactly("no-quorum: Alone.");
  }

  @Test
  void flappingWarningTakesFourLinesAndIsThenForgotten() {
    for (int i = 0; i < 100; i++) {
      sampleFor(1, LOW);
      sampleFor(5);
    }
    assertThat(log.messagesAt(WARN)).hasSize(2);
    assertThat(log.messagesAt(INFO)).hasSize(1);

    sampleFor(60);
    assertThat(log.messagesAt(INFO)).hasSize(2);

    sampleFor(1, LOW);
    sampleFor(1);
    assertThat(log.messagesAt(INFO)).hasSize(3);
  }

  @Test
  void logsEachMemberAndEachFurtherTable() {
    Warning first = new Warning("table-missing", "T1", Map.of("member", "a", "subject", "recent"));
    Warning second = new Warning("table-missing", "T0", first.fields());
    sampleFor(40, first, new Warning("lag", "Late.", Map.of("member", "b")));
    sampleFor(40, second, first, new Warning("lag", "Late.", Map.of("member", "c")));

    assertThat(log.messagesAt(WARN))
        .containsExactly(
            "table-missing (recent): T1",
            "lag (b): Late.",
            "table-missing (recent): T0",
            "lag (c): Late.");
  }

  @Test
  void omitsPrivateTexts() {
    sampleFor(
        40,
        new Warning("restart-would-fail", "hunter2"),
        new Warning("from-a-plug-in", "hunter2"),
        new Warning("probe-failing", ClientDataRedactor.markAsPrivateText("hunter2")));

    assertThat(log.messagesAt(WARN)).hasSize(3).noneMatch(line -> line.contains("hunter2"));
  }

  @Test
  void embeddedMemberOmitsBalancerMattersAndConfiguredWarnings() {
    Warning configured = new Warning("plain-text", "Plain.");
    warnings = new WarningLog("a", Audience.PROGRAMMER, List.of(configured), 0);
    sampleFor(40, configured, new Warning("not-written", "Lost."), new Warning("two-nodes", "2."));

    assertThat(log.messagesAt(INFO)).containsExactly("two-nodes: 2.");
  }

  @Test
  void listsOnlyKnownCodes() {
    assertThat(
            Stream.of(
                    WarningLog.IMMEDIATE,
                    WarningLog.WITH_TEXT,
                    WarningLog.WITH_TITLE,
                    WarningLog.LOGGED_ELSEWHERE,
                    WarningLog.FOR_BALANCERS)
                .flatMap(Set::stream))
        .allMatch(code -> WarningCatalogue.find(code).isPresent());
  }
}
