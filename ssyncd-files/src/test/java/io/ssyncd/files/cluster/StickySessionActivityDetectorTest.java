package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.TestCluster;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StickySessionActivityDetectorTest {
  @Test
  @Tag("files")
  void newSessionCountsAsActivityForOneSecond(@TempDir Path directory) throws Exception {
    try (FilesCluster cluster = new FilesCluster(directory, false, "a").start()) {
      AtomicLong nanos = new AtomicLong();
      StickySessionActivityDetector traffic =
          new StickySessionActivityDetector(cluster.nodes.node("a").table(), nanos::get);
      cluster.editAndPublish("a", "main", "one");
      assertThat(traffic.getAsBoolean()).isFalse();

      cluster.nodes.farmEndpoint("a").putRecord(TestCluster.session("client", 1));
      cluster.nodes.awaitSessionCountOnAll(1);
      nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
      assertThat(traffic.getAsBoolean()).isTrue();

      nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(900));
      assertThat(traffic.getAsBoolean()).isTrue();
      nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
      assertThat(traffic.getAsBoolean()).isFalse();
    }
  }
}
