package io.ssyncd.sink.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.FieldType;
import io.ssyncd.table.Staleness;
import org.junit.jupiter.api.Test;

/** The cluster has a client with mark 1, and a map that was not restored yet gives it mark 2. */
class ProvisionalNftElementsTest extends NftSinkFixture {
  private static final String CLIENT = "10.0.0.1";

  private void bootAndServe(long uptimeMs) throws Exception {
    boot = starts -> starts.ago(uptimeMs);
    start();
    replicateElement(CLIENT, 1, 60_000);
    putInKernel(CLIENT, 2, 119_000);
  }

  @Test
  void replicatedMarkWinsAfterABootAndKeepsTheLastPacket() throws Exception {
    bootAndServe(20_000);

    assertThat(write().applied()).isOne();

    assertThat(kernelElement(CLIENT).data())
        .isEqualTo(nftEntry(CLIENT, 1, 0).element(clients).data());
    assertThat(kernelElement(CLIENT).endMs()).isCloseTo(now + 119_000, within(1000L));
    assertThat(sink.correctIfProvisional(nftEntry(CLIENT, 2, 119_000).toRecord(), cluster.table()))
        .isEqualTo(nftEntry(CLIENT, 1, 119_000).toRecord());
  }

  @Test
  void clientMayMoveAfterTheRestore() throws Exception {
    bootAndServe(20_000);
    assertThat(write().applied()).isOne();

    long remainingMs = System.currentTimeMillis() - now + TIMEOUT_MS + 10;
    putInKernel(CLIENT, 2, remainingMs);
    SessionRecord moved = nftEntry(CLIENT, 2, remainingMs).toRecord();

    assertThat(sink.correctIfProvisional(moved, cluster.table())).isEqualTo(moved);
    assertThat(write().applied()).isZero();
  }

  @Test
  void expiredElementDoesNotWin() throws Exception {
    bootAndServe(20_000);
    replicateElement(CLIENT, 1, -1000);

    assertThat(write().unchanged()).isOne();
  }

  @Test
  void latestUseWinsOnAnOldHostUntilTheMapIsRecreated() throws Exception {
    bootAndServe(2 * Staleness.START_WINDOW.toMillis());
    assertThat(write().unchanged()).isOne();

    clients = shape(CLIENTS, "2", FieldType.IPV4_ADDR, 0);
    kernel.add(clients);
    putInKernel(CLIENT, 2, 119_000);

    assertThat(write().applied()).isOne();
  }
}
