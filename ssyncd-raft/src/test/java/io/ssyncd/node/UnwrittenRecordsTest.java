package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.F2;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Entry.Operation;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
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
        await()
            .atMost(AWAIT_TIMEOUT)
            .until(() -> cluster.node(name).status().address(), status -> status.track() == 100);
    return addressStatus.trackWhy();
  }

  @Test
  void allMembersWarnIfOperatorStopsReplicatingNonEmptyFarm() throws Exception {
    cluster.feeds = List.of(F1, F2);
    leadWithSession();
    assertThat(cluster.hasWarning("b", WarningCode.NOT_WRITTEN)).isFalse();

    cluster.node("a").execute(new Operation.StopFeed(F2)).get(10, TimeUnit.SECONDS);
    cluster.node("a").execute(new Operation.StopFeed(F1)).get(10, TimeUnit.SECONDS);
    for (String name : List.of("a", "b", "c")) {
      await().atMost(AWAIT_TIMEOUT).until(() -> cluster.hasWarning(name, WarningCode.NOT_WRITTEN));
    }
    cluster.electAndAwaitIngest("b");
    assertThat(cluster.farmEndpoint("b").localRecords).isEmpty();
    assertThat(trackValueReason("b")).contains("1 record of http f1", "stopped");

    cluster.node("a").execute(new Operation.StartFeed(F1)).get(10, TimeUnit.SECONDS);
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.farmEndpoint("b").localRecords.size() == 1);
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> trackValueReason("b").endsWith("finished its promotion"));
    assertThat(cluster.hasWarning("b", WarningCode.NOT_WRITTEN)).isFalse();
  }

  @Test
  void newLeaderWarnsIfRestoringPoundSessionsIsDisabled() throws Exception {
    cluster.order = List.of(Kind.RECENT);
    leadWithSession();
    cluster.electAndAwaitIngest("b");
    assertThat(trackValueReason("b")).contains("1 record of http f1", "promotion.write");
    assertThat(cluster.hasWarning("b", WarningCode.NOT_WRITTEN)).isTrue();
  }

  @Test
  @Tag("node")
  void doesNotWarnIfSessionsAreWrittenToXtRecentInsteadOfPound() throws Exception {
    cluster.feeds = List.of(F1, Feed.RECENT);
    cluster.order = List.of(Kind.RECENT);
    leadWithSession();
    assertThat(cluster.hasWarning("b", WarningCode.NOT_WRITTEN)).isTrue();
    cluster.endpoint("b", Feed.RECENT).takesIn = Set.of(session("k", 1).key().scope());
    assertThat(cluster.hasWarning("b", WarningCode.NOT_WRITTEN)).isFalse();
  }

  @Test
  @Tag("node")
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
    assertThat(cluster.hasWarning("a", WarningCode.NOT_WRITTEN)).isFalse();
  }
}
