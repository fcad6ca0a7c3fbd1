package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class VerificationDumpScheduleTest {
  private static final long SECOND = 1_000_000_000L;

  private final VerificationDumpSchedule schedule = new VerificationDumpSchedule();

  @Test
  void dumpIsDueWhenUnverifiedWritesReachAQuarterOfAllSessions() {
    assertThat(schedule.isDumpDue(500, 1, 0)).isTrue();
    assertThat(schedule.isDumpDue(10_000, 100, 0)).isFalse();
    assertThat(schedule.isDumpDue(10_000, 2_500, 0)).isTrue();
    schedule.onDumpRequested(0);
    assertThat(schedule.isDumpDue(10_000, 2_500, SECOND)).as("just after a dump").isFalse();
    assertThat(schedule.isDumpDue(10_000, 2_500, 10 * SECOND)).isTrue();
  }

  @Test
  void verificationIsDueWhenPoundDeletesUnexpiredSession() {
    assertThat(schedule.isDumpDue(1_000, 500_000, 0)).isFalse();
    schedule.onSessionDeletedBeforeExpiry();
    assertThat(schedule.isDumpDue(100_000, 1, 0)).isTrue();
    schedule.onDumpRequested(0);
    assertThat(schedule.isDumpDue(100_000, 1, 0)).isFalse();
  }

  @Test
  void postponesSessionDumpDuringPoundsPeriodicExpirySweep() {
    schedule.onSessionExpired(0);
    assertThat(schedule.isDumpDue(500, 1, 50 * SECOND)).isTrue();
    assertThat(schedule.isDumpDue(500, 1, 60 * SECOND)).isFalse();
    assertThat(schedule.isDumpDue(500, 1, 119 * SECOND)).isFalse();
    assertThat(schedule.isDumpDue(500, 1, 130 * SECOND)).isTrue();
    schedule.onSessionDeletedBeforeExpiry();
    assertThat(schedule.isDumpDue(500, 1, 60 * SECOND)).as("unless sessions are missing").isTrue();
  }
}
