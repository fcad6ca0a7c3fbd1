package io.ssyncd.node;

import static ch.qos.logback.classic.Level.ERROR;
import static ch.qos.logback.classic.Level.INFO;
import static ch.qos.logback.classic.Level.WARN;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.CapturedLog;
import io.ssyncd.node.members.WarningRegistry;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Tests which warnings the members of a whole cluster log. */
@Isolated
class LoggedWarningsTest extends PromotionFixture {
  @Test
  void logsALastingAbsenceButNoStartHandoverOrShutdown() throws Exception {
    try (CapturedLog log = CapturedLog.startCapturing(WarningRegistry.class)) {
      startWithSessionsOnLeaderA(3);
      time.runFor(Duration.ofSeconds(35));
      time.await(cluster.node("a").transfer("b"));
      time.runFor(Duration.ofSeconds(15));
      cluster.stop("c");
      time.runFor(Duration.ofSeconds(5));
      assertThat(log.messagesAt(WARN)).isEmpty();

      time.runFor(Duration.ofSeconds(20));
      cluster.start("c");
      time.runFor(Duration.ofSeconds(5));

      assertThat(log.messagesAt(ERROR)).isEmpty();
      assertThat(log.messagesAt(WARN))
          .hasSize(2)
          .allMatch(line -> line.startsWith("member-unreachable (c): "));
      assertThat(log.messagesAt(INFO)).contains("member-unreachable (c) has cleared.");
    }
  }
}
