package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.F2;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry.Operation;
import io.ssyncd.session.Feed;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Tests the warnings about replicated records that a new leader would not write to its proxy or
 * kernel.
 */
class UnwrittenRecordsTest extends PromotionFixture {
  private void leadWithSession() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
  }

  private String trackValueReason(String name) {
    NodeStatus.AddressStatus addressStatus =
        time.awaitValue(
            () -> cluster.node(name).status().address(), status -> status.track() == 100);
    return addressStatus.trackWhy();
  }

  @Test
  void allMembersWarnIfOperatorStopsReplicatingNonEmptyFarm() throws Exception {
    cluster.feeds = List.of(F1, F2);
    leadWithSession();
    assertThat(cluster.hasWarning("b", "not-written")).isFalse();

    time.await(cluster.node("a").execute(new Operation.StopFeed(F2)));
    time.await(cluster.node("a").execute(new Operation.StopFeed(F1)));
    for (String name : List.of("a", "b", "c")) {
      time.awaitThat(() -> cluster.hasWarning(name, "not-written"));
    }
    cluster.electAndAwaitIngest("b");
    assertThat(cluster.farmEndpoint("b").localRecords).isEmpty();
    assertThat(trackValueReason("b")).contains("1 record of http f1", "stopped");

    time.await(cluster.node("a").execute(new Operation.StartFeed(F1)));
    time.awaitThat(() -> cluster.farmEndpoint("b").localRecords.size() == 1);
    time.awaitThat(() -> trackValueReason("b").endsWith("finished its promotion"));
    assertThat(cluster.hasWarning("b", "not-written")).isFalse();
  }

  @Test
  void doesNotWarnIfSessionsAreWrittenToXtRecentInsteadOfPound() throws Exception {
    cluster.feeds = List.of(F1, Feed.RECENT);
    leadWithSession();
    time.await(cluster.node("a").execute(new Operation.StopFeed(F1)));
    time.awaitThat(() -> cluster.hasWarning("b", "not-written"));
    cluster.endpoint("b", Feed.RECENT).takesIn = Set.of(session("k", 1).key().scope());
    assertThat(cluster.hasWarning("b", "not-written")).isFalse();
  }

  @Test
  void warnsAboutRecordsOfAFarmThatIsNotConfiguredLocally() throws Exception {
    cluster.start("a");
    cluster.start("b");
    cluster.feeds = List.of(F2);
    cluster.start("c");
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    cluster.electAndAwaitIngest("c");
    assertThat(trackValueReason("c")).contains("1 record of http f1", "not configured");
    assertThat(cluster.hasWarning("a", "not-written")).isFalse();
  }
}
