package io.ssyncd.node.feed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.ssyncd.node.runtime.MemberRuntime;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the CPU budget with simulated time, so no test sleeps. */
class CpuBudgetTest {
  private static final long MS = 1_000_000;
  private static final long SECOND = 1000 * MS;

  @Test
  void delaysNextTaskUntilCpuUsageIsWithinBudget() {
    CpuBudget budget = new CpuBudget(MemberRuntime.system(), 10);
    long now = System.nanoTime();
    assertThat(budget.mayStartNextTask(now)).isTrue();
    budget.recordUsage(100 * MS, now);
    assertThat(budget.mayStartNextTask(now + 899 * MS)).isFalse();
    assertThat(budget.mayStartNextTask(now + 900 * MS)).isTrue();
  }

  @Test
  void exemptTaskIsReportedButCausesNoPause() {
    CpuBudget budget = new CpuBudget(MemberRuntime.system(), 10);
    long now = System.nanoTime();
    budget.recordUsageWithoutPause(15 * SECOND, now);
    assertThat(budget.mayStartNextTask(now)).isTrue();
    assertThat(budget.averageCoresUsedInLastMinute(now)).isEqualTo(0.25);
  }

  @Test
  void cpuUsageOfConcurrentTasksIsSummed() {
    CpuBudget budget = new CpuBudget(MemberRuntime.system(), 50);
    long now = System.nanoTime();
    budget.recordUsage(SECOND, now);
    budget.recordUsage(SECOND, now);
    assertThat(budget.mayStartNextTask(now + 1999 * MS)).isFalse();
    assertThat(budget.mayStartNextTask(now + 2000 * MS)).isTrue();
  }

  @Test
  void budgetOf100PercentNeverBlocks() {
    CpuBudget budget = new CpuBudget(MemberRuntime.system(), 100);
    long now = System.nanoTime();
    budget.recordUsage(SECOND, now);
    assertThat(budget.mayStartNextTask(now)).isTrue();
  }

  @Test
  void reportsTheCpuShareOfTheLastMinute() {
    CpuBudget budget = new CpuBudget(MemberRuntime.system(), 10);
    long now = System.nanoTime();
    budget.recordUsage(3 * SECOND, now);
    assertThat(budget.averageCoresUsedInLastMinute(now)).isEqualTo(0.05);
    assertThat(budget.averageCoresUsedInLastMinute(now + 58 * SECOND)).isEqualTo(0.05);
    assertThat(budget.averageCoresUsedInLastMinute(now + 62 * SECOND)).isZero();
    budget.recordUsage(SECOND, now + 10_000 * SECOND);
    assertThat(budget.averageCoresUsedInLastMinute(now + 10_000 * SECOND))
        .isCloseTo(1 / 60.0, within(1e-9));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 10, 75})
  void cpuUsageStaysAtConfiguredPercentageForTasksOfRandomCost(int percent) {
    Random random = new Random(percent);
    CpuBudget budget = new CpuBudget(MemberRuntime.system(), percent);
    long begin = System.nanoTime();
    long now = begin;
    long spent = 0;
    while (now - begin < 10_000 * SECOND) {
      if (budget.mayStartNextTask(now)) {
        long cost = 1 + random.nextLong(300 * MS);
        now += cost;
        spent += cost;
        budget.recordUsage(cost, now);
      } else {
        now += 7 * MS;
      }
    }
    assertThat((double) spent / (now - begin)).isCloseTo(percent / 100.0, within(0.02));
    assertThat((double) spent / (now - begin)).isLessThanOrEqualTo(percent / 100.0 + 1e-3);
  }
}
