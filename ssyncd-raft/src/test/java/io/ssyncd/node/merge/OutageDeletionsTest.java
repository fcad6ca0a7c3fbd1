package io.ssyncd.node.merge;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.runtime.VirtualTime;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class OutageDeletionsTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();

  @Test
  void onlyASnapshotFromTheOutageCanHideTheDeletionOfAnOlderRecord() {
    long startMs = time.runtime().currentTimeMillis();
    OutageDeletions deletions = new OutageDeletions(time.runtime(), 100);

    deletions.onSnapshotRestored(100);
    assertThat(deletions.mayInclude(session("old", startMs - 5000))).isFalse();

    deletions.onSnapshotRestored(101);
    assertThat(deletions.mayInclude(session("old", startMs - 5000))).isTrue();
    assertThat(deletions.mayInclude(session("current", startMs))).isFalse();
  }
}
