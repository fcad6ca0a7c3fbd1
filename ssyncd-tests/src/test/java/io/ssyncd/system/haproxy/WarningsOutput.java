package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.util.List;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/** Reads the warnings in the text of {@code ssyncdctl status}. */
final class WarningsOutput {
  private WarningsOutput() {}

  /** Returns each group of warnings as one line, which starts with the cause's code. */
  static List<String> groups(TestClusterMember member) {
    return Stream.of(member.runCtl("status").stdout().split("\n! ", -1))
        .skip(1)
        .map(group -> group.replaceAll("\\s+", " "))
        .toList();
  }

  /**
   * Waits until the probe named shop has failed, and all warnings about the stopped host form one
   * group. JSON must still list the codes separately.
   */
  static void awaitOneGroupForStoppedHaproxy(TestClusterMember viewer, TestClusterMember stopped) {
    boolean local = viewer.name().equals(stopped.name());
    String cause = local ? "haproxy-unreachable" : "member-fault";
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .untilAsserted(
            () ->
                assertThat(groups(viewer))
                    .filteredOn(group -> !group.matches("(probe-incomplete|\\S+-unchecked): .*"))
                    .singleElement(STRING)
                    .startsWith(
                        local
                            ? cause
                            : cause + ": " + stopped.name() + " reports haproxy-unreachable")
                    .contains("is not ready (haproxy)", "probe shop"));
    assertThat(viewer.status().orElseThrow().path("warnings").findValuesAsText("code"))
        .contains(cause, "not-ready");
  }
}
