package io.ssyncd.daemon.control.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.control.RecordingReply;
import io.ssyncd.log.LogUnavailableException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how a control request waits for a leadership transfer. */
@Tag("commands")
@Tag("short")
class ClusterResponseWaiterTest {
  private final CompletableFuture<Void> transfer = new CompletableFuture<>();

  @Test
  void handoverSendsProgressMessagesWhileWaitingForDatasets() {
    RecordingReply reply =
        new RecordingReply() {
          @Override
          public void flush() {
            transfer.completeExceptionally(new LogUnavailableException("lb2 has no copy"));
          }
        };
    assertThatThrownBy(
            () ->
                ClusterResponseWaiter.awaitLeadershipTransfer(
                    transfer, Duration.ofMinutes(2), reply))
        .isInstanceOf(LogUnavailableException.class)
        .hasMessage("lb2 has no copy");
    assertThat(reply.items).hasSize(1);
  }

  @Test
  void handoverSendsNoProgressMessagesWhenNoDatasetsExist() throws Exception {
    RecordingReply reply = new RecordingReply();
    ClusterResponseWaiter.awaitLeadershipTransfer(
        transfer.completeOnTimeout(null, 1200, TimeUnit.MILLISECONDS), Duration.ZERO, reply);
    assertThat(reply.items).isEmpty();
  }
}
