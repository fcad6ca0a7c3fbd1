package io.ssyncd.daemon.control;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.LogUnavailableException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Waiting for a change of leader. */
class WishTest {
  private final CompletableFuture<Void> transfer = new CompletableFuture<>();

  @Test
  void withDatasetsTheClientHearsOfItUntilItsEnd() {
    Heard heard =
        new Heard() {
          @Override
          public void flush() {
            transfer.completeExceptionally(new LogUnavailableException("lb2 has no copy"));
          }
        };
    assertThatThrownBy(() -> Wish.transferred(transfer, Duration.ofMinutes(2), heard))
        .isInstanceOf(LogUnavailableException.class)
        .hasMessage("lb2 has no copy");
    assertThat(heard.items).hasSize(1);
  }

  @Test
  void withoutThemNothingIsSaid() throws Exception {
    Heard heard = new Heard();
    Wish.transferred(
        transfer.completeOnTimeout(null, 1200, TimeUnit.MILLISECONDS), Duration.ZERO, heard);
    assertThat(heard.items).isEmpty();
  }
}
