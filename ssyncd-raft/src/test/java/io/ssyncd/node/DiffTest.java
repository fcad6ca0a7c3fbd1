package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.diff.TableDiff;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Scope;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that any member can list the records that differ between two members. */
class DiffTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;

  @BeforeEach
  void startCluster() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  /**
   * Adds one session and waits until members a and b have applied it, so that each change gets its
   * own batch.
   */
  private void putSessionAndAwaitCount(String key, long at, int expectedCount) {
    cluster.farmEndpoint("a").putRecord(session(key, at));
    cluster.awaitSessionCount("a", expectedCount);
    cluster.awaitSessionCount("b", expectedCount);
  }

  private static String key(HttpSession session) {
    return session.key().key().latin1();
  }

  @Test
  void reportsNoDifferencesForEqualState() throws Exception {
    for (int i = 0; i < 200; i++) {
      cluster.farmEndpoint("a").putRecord(session("k" + i, i));
    }
    cluster.awaitSessionCountOnAll(200);
    for (String queriedMember : new String[] {"a", "b", "c"}) {
      TableDiff diff = cluster.node(queriedMember).diff("a", "c", 10);
      assertThat(diff.equal()).as("%s", diff).isTrue();
      assertThat(diff.records()).isEmpty();
      assertThat(diff.scopes())
          .containsExactly(new TableDiff.ScopeDiff(Scope.farm("f1"), 200, 200, true));
      assertThat(diff.index()).isPositive();
    }
  }

  @Test
  void anyMemberListsDifferingRecords() throws Exception {
    for (int i = 0; i < 100; i++) {
      cluster.farmEndpoint("a").putRecord(session("k" + i, i));
    }
    cluster.awaitSessionCountOnAll(100);
    cluster.log.corruptEntries("c", 1);
    putSessionAndAwaitCount("missed", 1000, 101);
    for (String queriedMember : new String[] {"a", "b", "c"}) {
      TableDiff diff = cluster.node(queriedMember).diff("a", "c", 10);
      assertThat(diff.equal()).isFalse();
      assertThat(diff.scopes())
          .containsExactly(new TableDiff.ScopeDiff(Scope.farm("f1"), 101, 100, false));
      assertThat(diff.more()).isFalse();
      assertThat(diff.records()).hasSize(1);
      HttpSession only = (HttpSession) Objects.requireNonNull(diff.records().get(0).first());
      assertThat(key(only)).isEqualTo("missed");
      assertThat(diff.records().get(0).second()).isNull();
      assertThat(cluster.node(queriedMember).diff("a", "b", 10).equal()).isTrue();
    }
  }

  @Test
  void limitsNumberOfListedDifferences() throws Exception {
    putSessionAndAwaitCount("first", 1, 1);
    cluster.log.corruptEntries("c", 1_000);
    for (int i = 0; i < 500; i++) {
      cluster.farmEndpoint("a").putRecord(session("k" + i, i));
    }
    cluster.awaitSessionCount("a", 501);
    long lastIndex = cluster.log.entries().size();
    time.awaitThat(() -> cluster.logs.get("c").status().appliedIndex() >= lastIndex);
    cluster.log.corruptEntries("c", 0);
    TableDiff diff = cluster.node("b").diff("c", "b", 20);
    assertThat(diff.records()).hasSize(20).allMatch(each -> each.first() == null);
    assertThat(diff.more()).isTrue();
    TableDiff all = cluster.node("b").diff("c", "b", 10_000);
    assertThat(all.records()).hasSize(500);
    assertThat(all.more()).isFalse();
    assertThat(all.rest()).as("it missed batches").hasSize(2);
  }

  @Test
  void tenDiffsInARowAllSucceed() throws Exception {
    putSessionAndAwaitCount("k", 1, 1);
    for (int i = 0; i < 10; i++) {
      assertThat(cluster.node("b").diff("a", "c", 1).equal()).isTrue();
    }
  }

  @Test
  void diffFailsIfArgumentIsInvalidOrMemberIsUnreachable() throws Exception {
    SyncNode b = cluster.node("b");
    assertThatIllegalArgumentException().isThrownBy(() -> b.diff("a", "a", 1));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> b.diff("a", "nobody", 1))
        .withMessageContaining("nobody");
    assertThatIllegalArgumentException().isThrownBy(() -> b.diff("a", "c", 10_001));
    cluster.log.isolate("c");
    assertThatExceptionOfType(LogUnavailableException.class)
        .isThrownBy(() -> b.diff("a", "c", 1))
        .withMessageContaining("c");
    cluster.log.isolate("a");
    assertThatExceptionOfType(LogUnavailableException.class).isThrownBy(() -> b.diff("a", "b", 1));
  }

  @Test
  void treatsSessionKeysAsSecretIfFarmIsNotConfigured() {
    assertThat(cluster.node("a").isSecret(ScriptedEndpoint.session("f1", "k", 1).key())).isFalse();
    assertThat(cluster.node("a").isSecret(ScriptedEndpoint.session("f9", "k", 1).key())).isTrue();
  }
}
