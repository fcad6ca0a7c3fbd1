package io.ssyncd.files.cluster;

import static io.ssyncd.files.cluster.FilesCluster.awaitThat;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The author of a version crashes before it acknowledges the version. */
class OwnVersionsTest {
  @TempDir Path directory;
  private FilesCluster cluster;

  @BeforeEach
  void begin() throws Exception {
    cluster = new FilesCluster(directory, false, "a", "b", "c").start();
    cluster.publish("a", "index", "first");
    cluster.awaitEqual(List.of("a", "b", "c"));
  }

  @AfterEach
  void end() {
    cluster.close();
  }

  private void proposeOnBAndCrash(String text, State outcome) {
    cluster.host("b").dieAt("acknowledge");
    cluster.host("b").edit("index", text);
    var unused = cluster.publish("b");
    awaitThat("b is dead", cluster.host("b")::isDead);
    cluster.kill("b");
    awaitThat(
        "the version is " + outcome,
        () -> {
          List<SetVersion> all =
              cluster.sets("a").started().shared().table().of(FilesCluster.SET).all();
          return all.get(all.size() - 1).state() == outcome;
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRevertStaysAsAnEdit(boolean anotherVersionFollows) throws Exception {
    proposeOnBAndCrash("second", State.PROVEN);
    cluster.host("b").edit("index", "first");
    if (anotherVersionFollows) {
      assertThat(cluster.publish("a", "page", "new").state()).isEqualTo(State.PROVEN);
    }
    cluster.restart("b");
    awaitThat("b follows", () -> cluster.host("b").version() == cluster.host("a").version());
    assertThat(cluster.host("b").live()).containsEntry("index", "first");
    assertThat(cluster.host("b").aside).isEmpty();
  }

  @Test
  void rolledBackContentIsPreservedAlthoughTheAuthorHasReplacedIt() throws Exception {
    proposeOnBAndCrash("crash c", State.BACK);
    cluster.host("b").edit("index", "later");
    cluster.restart("b");
    awaitThat(
        "b reports it", () -> cluster.sets("b").displaced().equals(Map.of(FilesCluster.SET, 1)));
    assertThat(cluster.host("b").aside).containsExactly(Map.of("index", "crash c"));
    assertThat(cluster.host("b").live()).containsEntry("index", "later");
  }
}
