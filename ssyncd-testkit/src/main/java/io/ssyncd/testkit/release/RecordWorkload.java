package io.ssyncd.testkit.release;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.util.Set;
import java.util.TreeSet;

/**
 * A test workload that adds sessions, xt_recent entries, nftables map elements or stick-table
 * entries on the leader, and verifies that all members have replicated them.
 */
final class RecordWorkload implements Workload {
  private final DaemonCluster cluster;
  private final LocalRecordStore store;
  private final Set<String> acknowledged = new TreeSet<>();

  RecordWorkload(DaemonCluster cluster, LocalRecordStore store) {
    this.cluster = cluster;
    this.store = store;
  }

  @Override
  public void applyChangeAndAwaitCommit(TestClusterMember leader, int round) {
    Set<String> added = store.addTestRecords(leader, round);
    cluster.awaitThat(
        leader.name() + " commits " + added,
        () -> readRecordsFromReplicatedState(leader).containsAll(added));
    acknowledged.addAll(added);
  }

  @Override
  public void verifyAcknowledgedChangesAreOnAllMembers(TestClusterMember leader) {
    for (TestClusterMember member : cluster.members()) {
      assertThat(readRecordsFromReplicatedState(member))
          .as("%s records in the table of %s", store.recordKind(), member.name())
          .containsAll(acknowledged);
    }
    assertThat(store.readRecordsFromPoundOrKernel(leader))
        .as("%s records in the Pound or kernel of the leader %s", store.recordKind(), leader.name())
        .containsAll(acknowledged);
  }

  private Set<String> readRecordsFromReplicatedState(TestClusterMember member) {
    return ControlSocketRequests.fetchReplicatedRecords(member, store.recordKind()).stream()
        .map(store::formatRecord)
        .collect(toSet());
  }

  @Override
  public String summary() {
    return acknowledged.size() + " " + store.recordKind() + " records";
  }
}
