package io.ssyncd.node.base;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ServingRecordTest {
  @TempDir Path directory;

  private ServingRecord open() {
    return new ServingRecord(MemberRuntime.system(), directory, Runnable::run);
  }

  @Test
  void theTimeIsSavedEveryMinuteAndWhenServiceEnds() {
    ServingRecord record = open();
    record.update(true, 1_000);
    record.update(true, 7_000);
    assertThat(record.lastServedMs()).isEqualTo(7_000);
    assertThat(open().lastServedMs()).isEqualTo(1_000);
    record.update(true, 61_000);
    assertThat(open().lastServedMs()).isEqualTo(61_000);
    record.update(true, 67_000);
    record.update(false, 99_000);
    assertThat(open().lastServedMs()).isEqualTo(67_000);
  }

  @Test
  void serviceInATrialCountsOnlyIfTheTrialPasses() {
    ServingRecord record = open();
    assertThat(record.beginTrial("a")).isTrue();
    record.update(true, 1_000);
    record.onHandoverFailed("no VIP");
    record.endTrial("a");
    record.update(true, 9_000);
    assertThat(record.lastServedMs()).isZero();
    record.onHandoverPassed(10_000);
    assertThat(open().lastServedMs()).isEqualTo(10_000);
    assertThat(open().readiness().isProblem()).isFalse();
  }

  @Test
  void aTrialSuspendsTheMarkUntilItEndsOrFails() {
    open().onHandoverFailed("no VIP");
    ServingRecord record = open();
    assertThat(record.readiness().reason()).endsWith("failed: no VIP");
    assertThat(record.beginTrial("a")).isTrue();
    assertThat(record.beginTrial("c")).isFalse();
    record.endTrial("c");
    assertThat(record.readiness().isProblem()).isFalse();
    record.endTrial("a");
    assertThat(record.readiness().isProblem()).isTrue();
    assertThat(record.beginTrial("c")).isTrue();
    record.onHandoverFailed("a probe");
    assertThat(record.readiness().reason()).endsWith("failed: a probe");
  }

  @Test
  void aDamagedTimeCountsAsNoRecord() throws IOException {
    Files.write(directory.resolve("last-served"), new byte[] {0, -1, 0});
    assertThat(open().lastServedMs()).isZero();
  }
}
