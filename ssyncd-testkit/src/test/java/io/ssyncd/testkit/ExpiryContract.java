package io.ssyncd.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Specifies the events that both the real Pound and the simulator send when sessions expire. */
abstract class ExpiryContract extends PoundConformance {
  /** A timeout that covers two of the real Pound's expiry sweeps, which run every 60 seconds. */
  private static final Duration SWEEPS = Duration.ofSeconds(130);

  /** Triggers an expiry sweep if the Pound under test does not run one automatically. */
  abstract void sweep() throws IOException;

  @Test
  void sessionExpiryEventsMatchBytesCapturedFromRealPound() throws IOException {
    PoundSessionSocketClient client = subscribeToEvents();
    byte[] captured = ProtocolCaptures.readCapture("28");
    long now = System.currentTimeMillis() / 1000;
    for (PoundSyncFrame gone : PoundSyncFrame.parse(captured)) {
      client.send(
          PoundSyncFrame.createWriteFrame(
                  FARM, 1, 1, gone.backend(), gone.keyText(), now - Fixture.SHORT_TTL_SECONDS - 2)
              .encode());
    }
    client.send(PoundSyncFrame.createWriteFrame(FARM, 1, 1, 0, "fresh", now + 1_000).encode());
    client.send(PoundSyncFrame.createWriteFrame(FARM, 0, 3, 1, "long TTL", now - 1_000).encode());
    assertThat(dump(client, 5)).hasSize(5);

    sweep();

    assertThat(client.read(captured.length, SWEEPS)).isEqualTo(captured);
    assertThat(keys(dump(client, 2))).containsExactlyInAnyOrder("fresh", "long TTL");
  }
}
