package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.vip.NotifyFifoTest;
import java.net.InetAddress;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Simulates a hanging disk with FIFOs: opening a FIFO for writing blocks until it has a reader. */
class HangingDiskTest {
  @TempDir Path directory;

  @Test
  @Tag("node")
  void hangingDiskDoesNotBlockVipMonitoring() throws Exception {
    InetAddress vip = InetAddress.getByName("10.99.0.1");
    // After 5 s, the blocked write is a fault, for which a leader with standbys would hand over.
    TestCluster cluster = new TestCluster(directory, "a");
    cluster.vip = List.of(vip);
    Path track = createBlockingFifo(directory.resolve("hangs"));
    Path file = cluster.trackFile("a");
    Files.createDirectories(file.getParent());
    Files.createSymbolicLink(file.resolveSibling(file.getFileName() + ".stopped"), track);
    Path fresh = createBlockingFifo(directory.resolve("a").resolve("current.next"));
    try {
      cluster.startAll();
      cluster.log.elect("a");
      cluster.awaitState("a", NodeState.VERIFIED);
      cluster.addresses.get("a").add(vip);
      cluster.awaitState("a", NodeState.INGESTING);
      // The leadership policy chooses the value after the state has changed. The fault makes it 50.
      await().atMost(AWAIT_TIMEOUT).until(() -> cluster.node("a").status().address().track() >= 50);
      assertThat(cluster.readTrackValue("a")).as("the file").isEmpty();
    } finally {
      try (FileChannel readsTrack = NotifyFifoTest.openAsKeepalived(track);
          FileChannel readsFresh = NotifyFifoTest.openAsKeepalived(fresh)) {
        cluster.close();
        assertThat(List.of(readsTrack, readsFresh)).allMatch(FileChannel::isOpen);
      }
    }
    await().atMost(AWAIT_TIMEOUT).until(() -> cluster.readTrackValue("a").equals("0"));
  }

  private static Path createBlockingFifo(Path file) throws Exception {
    Files.createDirectories(file.getParent());
    NotifyFifoTest.createFifo(file);
    return file;
  }
}
