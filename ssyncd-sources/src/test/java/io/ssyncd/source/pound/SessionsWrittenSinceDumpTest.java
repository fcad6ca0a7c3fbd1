package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SessionsWrittenSinceDumpTest {
  private static final int TTL_MS = 5_000;

  private long nowMs;

  private final Mirror reported = new Mirror("f1", 10);
  private final SessionsWrittenSinceDump sent =
      new SessionsWrittenSinceDump(
          PoundLinkConfig.of("f1"),
          reported,
          each -> each.lastAccessMs() < nowMs - TTL_MS,
          Runnable::run);

  private static HttpSession session(long number, long lastAccessMs) {
    HttpKey key = new HttpKey("f1", 0, 0, Bytes.utf8("k" + number));
    return new HttpSession(key, 0, Bytes.utf8("10.0.0.1"), lastAccessMs);
  }

  @Test
  @Tag("pound")
  void forgetsExpiredSessionsEvenIfPoundSendsNoDump() {
    reported.put(session(-1, 0), 1);
    for (nowMs = 0; nowMs < 100_000; nowMs++) {
      sent.addAll(List.of(session(nowMs, nowMs)));
      sent.removeExpiredSessionsIfDue();
    }

    assertThat(reported.size()).isZero();
    assertThat(sent.size()).isBetween(TTL_MS, 20_000);
    assertThat(sent.get(session(96_000, 0).key())).isEqualTo(session(96_000, 96_000));
  }

  @Test
  void concurrentlyUpdatedSessionIsNotRemoved() {
    sent.addAll(List.of(session(1, 1_000)));

    sent.removeIf(
        old -> {
          sent.addAll(List.of(session(1, 2_000)));
          return true;
        });

    assertThat(sent.get(session(1, 0).key())).isEqualTo(session(1, 2_000));
  }
}
