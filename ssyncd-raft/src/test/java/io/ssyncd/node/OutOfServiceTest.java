package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.PATIENCE;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogUnavailableException;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;

/** A node that an operator has taken out of service follows, whatever happens to the others. */
class OutOfServiceTest extends PromotionFixture {
  /** Waits until everybody knows. */
  private void takeOut(String name) throws Exception {
    cluster.node(name).takeOutOfService(true);
    await()
        .atMost(PATIENCE)
        .until(
            () ->
                cluster.nodes.keySet().stream()
                    .allMatch(each -> says(each, name + " is in maintenance mode")));
  }

  private boolean says(String name, String text) {
    return cluster.node(name).status().warnings().stream()
        .filter(warning -> warning.code().equals(WarningCode.OUT_OF_SERVICE.word()))
        .anyMatch(warning -> warning.text().contains(text));
  }

  private void awaitServedByAnotherThan(String name) {
    await().atMost(PATIENCE).until(() -> !name.equals(cluster.log.leader()));
    cluster.awaitState(cluster.log.leader(), NodeState.INGESTING);
    cluster.awaitState(name, NodeState.FOLLOWER);
  }

  @Test
  void aLeaderHandsLeadershipOnAndOpensNoEpochWhenItIsElectedAgain() throws Exception {
    sessionsOfA(1);
    takeOut("a");
    awaitServedByAnotherThan("a");
    await().atMost(PATIENCE).until(() -> cluster.track("a").equals("-254"));
    assertThat(cluster.node("a").status().address().trackWhy()).contains("maintenance");

    cluster.log.elect("a");
    awaitServedByAnotherThan("a");
    await().atMost(PATIENCE).until(() -> !"a".equals(cluster.node("a").table().ingester()));
    assertThat(cluster.log.transfers()).isNotEmpty().doesNotContain("a");

    cluster.f1(cluster.log.leader()).see(session("later", 5_000));
    cluster.awaitCount("a", 2);
  }

  @Test
  void nobodyHandsLeadershipToIt() throws Exception {
    cluster.startAll();
    cluster.lead("a");
    takeOut("b");
    for (String asked : new String[] {"a", "b"}) {
      assertThatExceptionOfType(ExecutionException.class)
          .isThrownBy(() -> cluster.node(asked).transfer("b").get())
          .withCauseInstanceOf(LogUnavailableException.class)
          .withMessageContaining("ssyncdctl maintenance off");
    }
    cluster.node("a").transfer(null).get();
    assertThat(cluster.log.leader()).isEqualTo("c");
  }

  @Test
  void itStaysSoAfterARestartAndServesOnceItIsPutBack() throws Exception {
    cluster.startAll();
    cluster.lead("a");
    takeOut("b");
    cluster.stop("b");
    cluster.start("b");
    assertThat(cluster.node("b").isOutOfService()).isTrue();
    assertThat(cluster.track("b")).isEqualTo("-254");

    takeOut("a");
    takeOut("c");
    cluster.log.elect("b");
    await().atMost(PATIENCE).until(() -> says("b", "No member serves"));
    await().atMost(PATIENCE).until(() -> says("a", "b is in maintenance mode. It is the leader"));
    assertThat(cluster.node("b").status().state()).isEqualTo(NodeState.ELECTED);

    cluster.node("b").takeOutOfService(false);
    cluster.awaitState("b", NodeState.INGESTING);
    await().atMost(PATIENCE).until(() -> cluster.track("b").equals("100"));
    await().atMost(PATIENCE).until(() -> !says("a", "b is in maintenance mode"));
  }
}
