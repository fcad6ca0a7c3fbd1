package io.ssyncd.daemon.control.records;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.FakeLocalRecordView;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.KeyName;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

class DeletionHandlersTest {
  private static final long NOW_MS = 1_000_000;
  private static final HttpSession KEY = http("f1", "abc", NOW_MS - 10_000);
  private static final HttpSession BY_ADDRESS = http("f2", "192.0.2.7", NOW_MS - 5_000);
  private static final RecentEntry ENTRY =
      new RecentEntry(
          new RecentKey("T1", Bytes.of((byte) 192, (byte) 0, (byte) 2, (byte) 7)),
          64,
          NOW_MS - 20_000);

  @Test
  void keyFilterAcceptsPlainOrHashedSessionKey() {
    assertMatches(request().put("key", "abc"), true, false, false);
    assertMatches(request().put("key", KeyName.of(KEY.key())), true, false, false);
    assertMatches(request().put("key", "ab"), false, false, false);
  }

  @Test
  void doesNotWarnAboutSecretKeysUnlessSearchSkipsThem() {
    for (ObjectNode request :
        new ObjectNode[] {
          request().put("olderThanSeconds", 0), request().put("key", "abc").put("scope", "f3")
        }) {
      SecretRedactor masked = FakeLocalRecordView.redactor(key -> true);
      assertThat(DeletionHandlers.parseRecordFilter(request, NOW_MS, masked).test(KEY))
          .isEqualTo(!request.has("key"));
      assertThat(masked.wereSecretKeysExcludedFromSearch()).as("%s", request).isFalse();
    }
  }

  @Test
  void addressFilterMatchesXtRecentEntriesAndSessionsByClientIp() {
    assertMatches(request().put("address", "192.0.2.7"), false, true, true);
    assertMatches(request().put("address", "192.0.2.7").put("kind", "recent"), false, false, true);
  }

  @Test
  void olderThanFilterUsesLastAccessTime() {
    assertMatches(request().put("olderThanSeconds", 5), true, false, true);
    assertMatches(request().put("olderThanSeconds", 15), false, false, true);
    assertMatches(
        request().put("olderThanSeconds", 0).put("kind", "http").put("scope", "f2"),
        false,
        true,
        false);
    assertMatches(request().put("olderThanSeconds", 0).put("scope", "f2"), false, true, false);
  }

  @Test
  void purgesOnlyRecordsThatMatchAllFilters() {
    assertMatches(
        request().put("address", "192.0.2.7").put("olderThanSeconds", 10), false, false, true);
  }

  @Test
  void rejectsMissingOrInvalidFilter() {
    assertThatThrownBy(() -> parseFilter(request().put("kind", "http")))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> parseFilter(request().put("olderThanSeconds", -1)))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> parseFilter(request().put("key", "")))
        .isInstanceOf(IllegalArgumentException.class);
  }

  private static Predicate<SessionRecord> parseFilter(ObjectNode request) {
    return DeletionHandlers.parseRecordFilter(
        request, NOW_MS, FakeLocalRecordView.redactor(key -> false));
  }

  private static void assertMatches(
      ObjectNode request, boolean key, boolean byAddress, boolean entry) {
    var filter = parseFilter(request);
    assertThat(filter.test(KEY)).isEqualTo(key);
    assertThat(filter.test(BY_ADDRESS)).isEqualTo(byAddress);
    assertThat(filter.test((SessionRecord) ENTRY)).isEqualTo(entry);
  }

  private static HttpSession http(String farm, String key, long lastMs) {
    return new HttpSession(
        new HttpKey(farm, 0, 0, Bytes.utf8(key)), 0, Bytes.utf8("10.0.0.1"), lastMs);
  }

  private static ObjectNode request() {
    return JsonNodeFactory.instance.objectNode().put("verb", "purge");
  }
}
