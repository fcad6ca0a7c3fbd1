package io.ssyncd.node.readiness;

import static ch.qos.logback.classic.Level.INFO;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.CapturedLog;
import io.ssyncd.node.MemberReadiness;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated
class ReadinessChangeLoggerTest {
  @Test
  void logsTheLossOfContactWithAMemberOnce() {
    MemberReadiness ready = MemberReadiness.of(Map.of());
    ReadinessChangeLogger readiness = new ReadinessChangeLogger();
    readiness.logChanges(Map.of("lb1", ready, "lb3", ready));

    try (CapturedLog log = CapturedLog.startCapturing(ReadinessChangeLogger.class)) {
      readiness.logChanges(Map.of("lb1", ready));
      readiness.logChanges(Map.of("lb1", ready));

      assertThat(log.messagesAt(INFO)).singleElement().asString().contains("lb3");
    }
  }
}
