package io.ssyncd.daemon.control.records;

import static io.ssyncd.daemon.control.FakeLocalRecordView.UNKNOWN_SERVICE;
import static io.ssyncd.daemon.control.FakeLocalRecordView.UNNAMED;
import static io.ssyncd.daemon.control.FakeLocalRecordView.WEB;
import static io.ssyncd.daemon.control.FakeLocalRecordView.session;
import static io.ssyncd.daemon.control.FakeLocalRecordView.sessionByPosition;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.daemon.control.FakeLocalRecordView;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.RecordJsonConverter;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.session.SessionRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RecordDisplayOrderTest {
  private final FakeLocalRecordView host = new FakeLocalRecordView();
  private final RecordJsonConverter json =
      new RecordJsonConverter(new ConfiguredRecordKinds(FakeLocalRecordView.KINDS), host);

  @Test
  void sortsByLocalPoundServiceOrderWithUnknownServicesLast() {
    List<SessionRecord> all =
        List.of(
            session(UNKNOWN_SERVICE, "a", 0),
            session(UNNAMED, "b", 0),
            session(WEB, "d", 1),
            sessionByPosition(0, "c", 0),
            sessionByPosition(1, "a", 0),
            session(WEB, "b", 0));

    assertThat(
            RecordDisplayOrder.sortForDisplay(
                all, new SecretRedactor(key -> false, json, false, false)))
        .containsExactly(all.get(5), all.get(3), all.get(2), all.get(4), all.get(1), all.get(0));
  }

  @Test
  void countsSessionsPerPoundService() {
    Map<SessionRecord, Integer> all =
        Map.of(
            session(UNKNOWN_SERVICE, "a", 0), 1,
            session(UNNAMED, "b", 0), 2,
            session(WEB, "d", 1), 3,
            sessionByPosition(0, "c", 0), 4);

    assertThat(RecordQueryHandlers.countSessionsPerService(all, json))
        .map(count -> ResponseJson.write(count).toString())
        .containsExactly(
            "{\"listener\":0,\"service\":0,\"port\":443,\"serviceName\":\"web\","
                + "\"serviceHere\":true,\"count\":7}",
            "{\"listener\":0,\"service\":1,\"port\":443,\"serviceName\":null,"
                + "\"serviceHere\":true,\"count\":2}",
            "{\"listener\":2147484091,\"service\":195948557,\"port\":443,\"serviceName\":null,"
                + "\"serviceHere\":false,\"count\":1}");
  }

  /**
   * If secret keys were sorted by value, an attacker could insert sessions and find a secret key by
   * binary search.
   */
  @Test
  void sortsSecretSessionKeysByHashInsteadOfValue() {
    SecretRedactor masked = FakeLocalRecordView.redactor(key -> true);
    List<SessionRecord> all = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      all.add(session(WEB, "k" + i, 0));
    }

    assertThat(RecordDisplayOrder.sortForDisplay(all, masked))
        .containsExactlyInAnyOrderElementsOf(all)
        .map(record -> masked.nonRedactingConverter().keyAlias(record.key()))
        .isSorted();
  }

  /**
   * A farm can have a million sessions but few services, so sorting must not look up the service
   * for each session.
   */
  @Test
  void sortingSessionsLooksUpEachPoundServiceOnlyOnce() {
    List<SessionRecord> all = new ArrayList<>();
    for (int i = 0; i < 1_000; i++) {
      all.add(session(i % 2 == 0 ? WEB : UNNAMED, "k" + i, i / 2 % 2));
    }

    assertThat(
            RecordDisplayOrder.sortForDisplay(
                all, new SecretRedactor(key -> false, json, false, false)))
        .hasSize(1_000);
    assertThat(host.lookupCount).isEqualTo(2);
    assertThat(all).allMatch(each -> json.recordToJson(each).path("backendHere").asBoolean());
  }
}
