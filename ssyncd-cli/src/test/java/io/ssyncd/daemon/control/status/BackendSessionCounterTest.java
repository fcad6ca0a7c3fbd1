package io.ssyncd.daemon.control.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.daemon.control.FakeLocalRecordView;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.SessionTable;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class BackendSessionCounterTest {
  private final SessionTable table = new SessionTable();
  private final BackendSessionCounter counts =
      new BackendSessionCounter(() -> table, FakeLocalRecordView::json);
  private long index;
  private long sequence;

  private static Mutation session(String farm, String key, long backend) {
    HttpKey its = new HttpKey(farm, 0, 1, Bytes.utf8(key));
    return new Mutation.Put(new HttpSession(its, backend, Bytes.utf8("10.0.0." + backend), 1));
  }

  private void batch(Mutation... mutations) {
    if (index == 0) {
      table.apply(++index, EntryCodec.encode(new Entry.Open("lb1", UUID.randomUUID())));
    }
    table.apply(
        ++index, EntryCodec.encode(new Entry.Batch("lb1", 1, ++sequence, List.of(mutations))));
  }

  @Test
  void sortsBackendsBySessionCountDescending() {
    batch(session("f1", "a", 0), session("f1", "b", 1), session("f1", "c", 1));
    batch(session("f2", "a", 0));

    BackendSessionCounter.SessionCountsPerBackend now = counts.currentCounts();

    assertThat(now.omittedRowCount()).isZero();
    assertThat(now.rows())
        .map(ResponseJson::write)
        .map(row -> row.path("scope").asText() + " " + row.path("address") + row.path("sessions"))
        .containsExactly("f1 \"10.0.0.1\"2", "f1 \"10.0.0.0\"1", "f2 \"10.0.0.0\"1");
  }

  @Test
  void countsSessionsWithoutReadingThem() {
    batch(session("f1", "a", 0), session("f1", "b", 0));
    TableView withoutRecords =
        (TableView)
            Proxy.newProxyInstance(
                TableView.class.getClassLoader(),
                new Class<?>[] {TableView.class},
                (proxy, method, arguments) -> {
                  assertThat(method.getName()).isNotIn("records", "groups");
                  return method.invoke(table, arguments);
                });

    assertThat(
            new BackendSessionCounter(() -> withoutRecords, FakeLocalRecordView::json)
                .currentCounts()
                .rows())
        .map(row -> row.sessions())
        .containsExactly(2L);
  }

  @Test
  void reportsHowManyBackendsExceedTheRowLimit() {
    for (int i = 0; i < BackendSessionCounter.MAX_ROWS + 3; i++) {
      batch(session("f1", "k" + i, i));
    }

    assertThat(counts.currentCounts().rows()).hasSize(BackendSessionCounter.MAX_ROWS);
    assertThat(counts.currentCounts().omittedRowCount()).isEqualTo(3);
  }

  @Test
  void groupsSessionCountsByBackend() {
    batch(
        new Mutation.Put(FakeLocalRecordView.session(FakeLocalRecordView.WEB, "a", 1)),
        new Mutation.Put(FakeLocalRecordView.sessionByPosition(0, "b", 1)),
        new Mutation.Put(FakeLocalRecordView.session(FakeLocalRecordView.UNKNOWN_SERVICE, "c", 1)));

    assertThat(counts.currentCounts().rows())
        .map(row -> ResponseJson.write(row).toString())
        .containsExactly(
            "{\"kind\":\"http\",\"scope\":\"shop\",\"listener\":0,\"service\":0,\"port\":443,"
                + "\"serviceName\":\"web\",\"serviceHere\":true,\"backend\":1,"
                + "\"address\":\"10.0.0.11\",\"backendPort\":8081,\"backendHere\":true,"
                + "\"sessions\":2}",
            "{\"kind\":\"http\",\"scope\":\"shop\",\"listener\":2147484091,\"service\":195948557,"
                + "\"port\":443,\"serviceName\":null,\"serviceHere\":false,"
                + "\"backend\":2863267841,\"address\":\"10.0.0.11\",\"backendPort\":null,"
                + "\"backendHere\":false,\"sessions\":1}");
  }
}
