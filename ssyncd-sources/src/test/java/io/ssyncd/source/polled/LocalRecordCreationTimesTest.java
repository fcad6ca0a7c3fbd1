package io.ssyncd.source.polled;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import org.junit.jupiter.api.Test;

class LocalRecordCreationTimesTest {
  private static final HttpKey KEY = new HttpKey("f1", 0, 0, Bytes.utf8("anna"));
  private static final long EXPIRY_MS = LocalRecordCreationTimes.EXPIRY.toMillis();

  private final LocalRecordCreationTimes created = new LocalRecordCreationTimes();

  private boolean recordCreationAndCheckIfRecent(long atMs) {
    created.onRecordCreatedLocally(KEY, atMs);
    return created.wasRecordNewAt(KEY, atMs);
  }

  @Test
  void recreatedSessionCountsAsNewOnlyAfterALongPause() {
    assertThat(recordCreationAndCheckIfRecent(0)).isTrue();
    for (int i = 1; i <= 4; i++) {
      assertThat(recordCreationAndCheckIfRecent(i * EXPIRY_MS / 2)).isFalse();
    }
    assertThat(recordCreationAndCheckIfRecent(3 * EXPIRY_MS)).isTrue();
  }

  @Test
  void sessionRecreatedAfterExpiryCountsAsNew() {
    created.onRecordDeletedBeforeExpiry(KEY, 0);
    assertThat(recordCreationAndCheckIfRecent(1_000)).isFalse();
    created.onRecordExpired(KEY);
    assertThat(recordCreationAndCheckIfRecent(2_000)).isTrue();
  }
}
