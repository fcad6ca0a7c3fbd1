package io.ssyncd.node.members;

import static ch.qos.logback.classic.Level.INFO;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.CapturedLog;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.members.WarningRegistry.Section;
import io.ssyncd.node.warning.VipWarning;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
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

  @Test
  void logsTheLossOfContactWithAMemberOnce() {
    MemberReadiness ready = MemberReadiness.of(Map.of());
    WarningRegistry readiness = new WarningRegistry("a");
    readiness.logReadinessChanges(Map.of("lb1", ready, "lb3", ready));

    try (CapturedLog log = CapturedLog.startCapturing(WarningRegistry.class)) {
      readiness.logReadinessChanges(Map.of("lb1", ready));
      readiness.logReadinessChanges(Map.of("lb1", ready));

      assertThat(log.messagesAt(INFO)).singleElement().asString().contains("lb3");
    }
  }

  @Test
  void listsWarningsBySectionAndThenByRegistration() {
    registry.add(Section.DAEMON, () -> VipWarning.VIP_FLAPS.createWarning("second"));
    registry.add(Section.DAEMON, () -> VipWarning.VIP_FLAPS.createWarning("third"));
    registry.add(Section.FEEDS, () -> VipWarning.VIP_FLAPS.createWarning("first"));

    assertThat(registry.collect(List.of()))
        .extracting(Warning::text)
        .containsExactly("first", "second", "third");
  }

  @Test
  void raisesAPolledFindingOnlyWhileTwoConsecutivePollsAgree() {
    Iterator<String> findings = List.of("x", "y", "y", "x").iterator();
    registry.addPolled(
        Section.DAEMON,
        () -> List.of(findings.next()),
        text -> VipWarning.VIP_FLAPS.createWarning(text));
    List<Integer> raised = new ArrayList<>();
    while (findings.hasNext()) {
      registry.poll();
      raised.add(registry.collect(List.of()).size());
    }

    assertThat(raised).containsExactly(0, 0, 1, 0);
  }
}
