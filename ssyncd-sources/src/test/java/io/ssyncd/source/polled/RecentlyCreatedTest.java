package io.ssyncd.source.polled;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import org.junit.jupiter.api.Test;

class RecentlyCreatedTest {
  private static final HttpKey KEY = new HttpKey("f1", 0, 0, Bytes.utf8("anna"));
  private static final long EXPIRY_MS = RecentlyCreated.EXPIRY.toMillis();

  private final RecentlyCreated created = new RecentlyCreated();

  private boolean isUnsettledWhenNoted(long atMs) {
    created.created(KEY, atMs);
    return created.isUnsettled(KEY, atMs);
  }

  @Test
  void aSessionInUseStaysSettledAndALaterOneStartsUnsettled() {
    assertThat(isUnsettledWhenNoted(0)).isTrue();
    for (int i = 1; i <= 4; i++) {
      assertThat(isUnsettledWhenNoted(i * EXPIRY_MS / 2)).isFalse();
    }
    assertThat(isUnsettledWhenNoted(3 * EXPIRY_MS)).isTrue();
  }

  @Test
  void theSuccessorOfADroppedSessionIsSettledButNotThatOfAnExpiredOne() {
    created.dropped(KEY, 0);
    assertThat(isUnsettledWhenNoted(1_000)).isFalse();
    created.expired(KEY);
    assertThat(isUnsettledWhenNoted(2_000)).isTrue();
  }
}
