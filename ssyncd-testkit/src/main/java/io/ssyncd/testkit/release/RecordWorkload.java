package io.ssyncd.testkit.release;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.Member;
import java.util.Set;
import java.util.TreeSet;

/** Adds records to the leader's Pound or kernel. */
final class RecordWorkload implements Workload {
  private final Cluster cluster;
  private final RecordStore store;
  private final Set<String> acknowledged = new TreeSet<>();

  RecordWorkload(Cluster cluster, RecordStore store) {
    this.cluster = cluster;
    this.store = store;
  }

  @Override
  public void change(Member leader, int round) {
    Set<String> added = store.add(leader, round);
    cluster.awaitThat(
        leader.name() + " commits " + added, () -> replicated(leader).containsAll(added));
    acknowledged.addAll(added);
  }

  @Override
  public void verify(Member leader) {
    for (Member member : cluster.members()) {
      assertThat(replicated(member))
          .as("%s records in the table of %s", store.kind(), member.name())
          .containsAll(acknowledged);
    }
    assertThat(store.read(leader))
        .as("%s records in the Pound or kernel of the leader %s", store.kind(), leader.name())
        .containsAll(acknowledged);
  }

  private Set<String> replicated(Member member) {
    return Requests.records(member, store.kind()).stream().map(store::line).collect(toSet());
  }

  @Override
  public String summary() {
    return acknowledged.size() + " " + store.kind() + " records";
  }
}
