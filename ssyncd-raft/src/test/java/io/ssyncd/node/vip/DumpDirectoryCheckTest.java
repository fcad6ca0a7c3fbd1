package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.ssyncd.node.runtime.VirtualTime;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class DumpDirectoryCheckTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();

  private void check(DumpDirectoryCheck.TrialWrite write) throws Exception {
    DumpDirectoryCheck.awaitQuickWrites(time.runtime(), Path.of("/tmp"), write);
  }

  @Test
  void waitsForThreeQuickWritesInARow() throws Exception {
    Queue<Integer> millis = new ArrayDeque<>(List.of(60_000, 1, 1, 90, 1, 1, 1, 7));
    check(() -> time.runtime().sleep(Duration.ofMillis(millis.remove())));
    assertThat(millis).containsExactly(7);
  }

  @Test
  void refusesADirectoryThatStaysSlow() {
    assertThatIOException()
        .isThrownBy(() -> check(() -> time.runtime().sleep(Duration.ofMillis(90))))
        .withMessageContaining("writes to /tmp are so slow");
  }
}
