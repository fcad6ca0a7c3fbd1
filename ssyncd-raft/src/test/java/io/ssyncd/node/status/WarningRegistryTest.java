package io.ssyncd.node.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Warning;
import io.ssyncd.node.members.FaultReport;
import io.ssyncd.node.warning.VipWarning;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class WarningRegistryTest {
  private final List<Warning> warnings = new ArrayList<>();
  private final AtomicInteger changes = new AtomicInteger();
  private final WarningRegistry registry = new WarningRegistry("a");

  /** The text differs each time, as it does if it contains a duration. */
  private void sampleFault(int times) {
    for (int i = 0; i < times; i++) {
      warnings.add(VipWarning.VIP_ELSEWHERE.createWarning("sample " + i));
      registry.sample(warnings, changes::incrementAndGet);
      warnings.clear();
    }
  }

  @Test
  void briefWarningsAreNotReported() {
    sampleFault(WarningRegistry.MIN_SAMPLES - 1);
    registry.sample(warnings, changes::incrementAndGet);
    sampleFault(WarningRegistry.MIN_SAMPLES - 1);

    assertThat(changes).hasValue(0);
  }

  @Test
  void lastingFaultIsReportedUntilTheFirstSampleWithoutIt() {
    sampleFault(WarningRegistry.MIN_SAMPLES);
    assertThat(registry.faultReport().total()).isEqualTo(1);

    registry.sample(warnings, changes::incrementAndGet);
    assertThat(registry.faultReport()).isEqualTo(FaultReport.NONE);
    assertThat(changes).hasValue(2);
  }
}
