package io.ssyncd.log.atomix.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.LogWarning;
import io.ssyncd.log.atomix.base.FlushMonitor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SlowDiskWarningTest {
  private final AtomicLong clock = new AtomicLong();
  private final FlushMonitor flushes = new FlushMonitor(clock::get);

  @TempDir Path directory;

  @Test
  void namesTheDirectoryTheDeviceAndTheFlushTime() throws IOException {
    SlowDiskWarning warning = new SlowDiskWarning(directory, flushes);
    for (int i = 0; i < 3; i++) {
      assertThat(warning.current()).isEmpty();
      flushes.measure(1, () -> clock.addAndGet(Duration.ofMillis(300).toNanos()));
    }

    LogWarning slow = warning.current().orElseThrow();

    assertThat(slow.code()).isEqualTo("disk-slow");
    assertThat(slow.text())
        .contains(directory + " (" + Files.getFileStore(directory).name() + ") is slow", "300 ms");
  }

  @Test
  void warnsAboutOneHungFlushOnlyWhileItRuns() {
    SlowDiskWarning warning = new SlowDiskWarning(directory, flushes);

    flushes.measure(
        1,
        () -> {
          clock.addAndGet(Duration.ofSeconds(3).toNanos());
          assertThat(warning.current().orElseThrow().text()).contains("hangs", "3000 ms");
        });

    assertThat(warning.current()).isEmpty();
  }
}
