package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry.Operation;
import io.ssyncd.node.internal.WriteRequest;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests a sink that also writes records of another kind. Here the xt_recent sink writes the
 * sessions of a Pound farm.
 */
class CrossKindWriteTest extends PromotionFixture {
  private static final Scope FARM = Scope.farm("f1");

  @BeforeEach
  void configureFeeds() {
    cluster.feeds = List.of(F1, Feed.RECENT);
  }

  private ScriptedEndpoint mirrorFarmIntoRecentTables(String of) {
    ScriptedEndpoint tables = cluster.endpoint(of, Feed.RECENT);
    tables.takesIn = Set.of(FARM);
    return tables;
  }

  @Test
  void reportsWhetherPoundSessionsAreCopiedToXtRecent() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    ScriptedEndpoint farm = cluster.farmEndpoint("b");
    assertThat(farm.elsewhere.test(FARM)).isFalse();
    mirrorFarmIntoRecentTables("b");
    assertThat(farm.elsewhere.test(FARM)).isTrue();
    assertThat(farm.elsewhere.test(Scope.farm("f2"))).isFalse();

    time.await(cluster.node("a").execute(new Operation.StopFeed(Feed.RECENT)));
    time.awaitThat(() -> !farm.elsewhere.test(FARM));
  }

  @Test
  void operatorCanFillXtRecentTableFromPoundSessions() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCount("b", 1);
    WriteRequest request =
        new WriteRequest(Set.of(Kind.RECENT), Scope.table("T"), true, false, false);
    assertThat(time.await(cluster.node("b").write(request)).errors())
        .singleElement()
        .asString()
        .contains("no records")
        .endsWith("recent T");
    mirrorFarmIntoRecentTables("b");
    assertThat(time.await(cluster.node("b").write(request)).errors()).isEmpty();
  }

  @Test
  void standbyCopiesChangedPoundSessionsToXtRecent() throws Exception {
    cluster.materialise =
        new NodeConfig.Materialise(
            Set.of(Kind.RECENT),
            Map.of(),
            Map.of(Kind.RECENT, Duration.ofMillis(20)),
            100,
            Set.of());
    cluster.startAll();
    ScriptedEndpoint tables = mirrorFarmIntoRecentTables("b");
    cluster.electAndAwaitIngest("a");
    time.awaitThat(() -> tables.count("wrote") > 0);
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    time.awaitThat(() -> tables.orders.stream().anyMatch(each -> each.scopes().contains(FARM)));
  }
}
