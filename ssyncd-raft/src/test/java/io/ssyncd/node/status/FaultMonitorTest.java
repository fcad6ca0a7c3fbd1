package io.ssyncd.node.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Warning;
import io.ssyncd.node.members.FaultReport;
import io.ssyncd.node.warning.VipWarning;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class FaultMonitorTest {
  private final List<Warning> warnings = new ArrayList<>();
  private final AtomicInteger changes = new AtomicInteger();
  private final FaultMonitor monitor = new FaultMonitor(() -> warnings, changes::incrementAndGet);

  /** The text differs each time, as it does if it contains a duration. */
  private void sampleFault(int times) {
    for (int i = 0; i < times; i++) {
      warnings.add(VipWarning.VIP_ELSEWHERE.createWarning("sample " + i));
      monitor.sample();
      warnings.clear();
    }
  }

  @Test
  void briefWarningsAreNotReported() {
    sampleFault(FaultMonitor.MIN_SAMPLES - 1);
    monitor.sample();
    sampleFault(FaultMonitor.MIN_SAMPLES - 1);

    assertThat(changes).hasValue(0);
  }

  @Test
  void lastingFaultIsReportedUntilTheFirstSampleWithoutIt() {
    sampleFault(FaultMonitor.MIN_SAMPLES);
    assertThat(monitor.report().total()).isEqualTo(1);

    monitor.sample();
    assertThat(monitor.report()).isEqualTo(FaultReport.NONE);
    assertThat(changes).hasValue(2);
  }
}
