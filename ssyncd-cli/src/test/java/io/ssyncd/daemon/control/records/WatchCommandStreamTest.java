package io.ssyncd.daemon.control.records;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.FakeLocalRecordView;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

public class WatchCommandStreamTest {
  private static final ChangeFilter ALL =
      new ChangeFilter(Optional.empty(), Optional.empty(), Optional.empty(), Set.of());
  private static final HttpKey KEY = new HttpKey("f1", 1, 2, Bytes.utf8("client"));
  private static final HttpSession SESSION =
      new HttpSession(KEY, 3, Bytes.utf8("10.0.0.1"), 1_700_000_000_000L);

  private static final Predicate<SessionKey> GONE = key -> false;

  private final WatchCommandStream watch =
      new WatchCommandStream(ALL, FakeLocalRecordView.redactor(key -> false), GONE);

  @Test
  void streamsChangesInLogOrderWithTheirIndex() {
    watch.applied(8, batch(new Mutation.Put(SESSION), new Mutation.Delete(KEY)), Outcome.APPLIED);
    watch.applied(9, batch(new Mutation.ClearScope(Scope.farm("f2"))), Outcome.APPLIED);
    watch.applied(10, batch(new Mutation.Put(SESSION)), Outcome.STALE_EPOCH);
    watch.applied(
        11,
        new Entry.Command(UUID.randomUUID(), new Entry.Operation.Clear(Kind.RECENT, null)),
        Outcome.APPLIED);
    watch.restored(20);

    // The hashed key name has a different salt in each process, so it is masked before the
    // comparison.
    assertThat(items(7, 7))
        .map(item -> item.replaceAll("(?<=\"name\":\")[0-9a-f]{8}", "........"))
        .containsExactly(
            "{\"index\":7}",
            "{\"op\":\"put\",\"kind\":\"http\",\"scope\":\"f1\",\"listener\":1,\"service\":2,"
                + "\"port\":null,\"serviceName\":null,\"serviceHere\":false,"
                + "\"key\":\"client\",\"name\":\"........\",\"backend\":3,\"address\":\"10.0.0.1\","
                + "\"backendPort\":null,\"backendHere\":false,"
                + "\"lastAccessMs\":1700000000000,\"index\":8}",
            "{\"op\":\"delete\",\"kind\":\"http\",\"scope\":\"f1\",\"listener\":1,\"service\":2,"
                + "\"port\":null,\"serviceName\":null,\"serviceHere\":false,"
                + "\"key\":\"client\",\"name\":\"........\",\"index\":8}",
            "{\"op\":\"clear\",\"kind\":\"http\",\"scope\":\"f2\",\"index\":9}",
            "{\"index\":10}",
            "{\"op\":\"clear\",\"kind\":\"recent\",\"index\":11}",
            "{\"op\":\"restored\",\"index\":20}");
  }

  @Test
  void changeStreamHidesSecretSessionKeys() {
    WatchCommandStream masking =
        new WatchCommandStream(ALL, FakeLocalRecordView.redactor(key -> true), GONE);
    masking.applied(8, batch(new Mutation.Put(SESSION), new Mutation.Delete(KEY)), Outcome.APPLIED);

    assertThat(items(masking, 7, 3))
        .hasSize(3)
        .noneMatch(item -> item.contains("\"client\""))
        .filteredOn(item -> item.contains("\"op\""))
        .allMatch(item -> item.contains("\"key\":null,\"name\":\""));
  }

  @Test
  void omitsDeleteEventIfSessionWasOnlyRekeyed() {
    WatchCommandStream labels =
        new WatchCommandStream(ALL, FakeLocalRecordView.redactor(key -> false), KEY::equals);
    HttpKey other = new HttpKey("f1", 1, 2, Bytes.utf8("other"));
    labels.applied(8, batch(new Mutation.Delete(KEY)), Outcome.APPLIED);
    labels.applied(9, batch(new Mutation.Delete(other)), Outcome.APPLIED);

    assertThat(items(labels, 7, 3))
        .map(item -> item.replaceAll("\"kind.*,", ""))
        .containsExactly("{\"index\":7}", "{\"index\":8}", "{\"op\":\"delete\",\"index\":9}");
  }

  @Test
  void streamsOnlyChangesThatMatchTheFilter() {
    ObjectNode request =
        JsonNodeFactory.instance.objectNode().put("kind", "http").put("who", "client");
    request.putArray("ops").add("delete").add("clear");
    WatchCommandStream filtered =
        new WatchCommandStream(
            ChangeFilter.fromRequest(request, FakeLocalRecordView.redactor(key -> false)),
            FakeLocalRecordView.redactor(key -> false),
            GONE);
    HttpKey other = new HttpKey("f1", 1, 2, Bytes.utf8("other"));
    filtered.applied(
        8,
        batch(new Mutation.Put(SESSION), new Mutation.Delete(other), new Mutation.Delete(KEY)),
        Outcome.APPLIED);
    filtered.applied(9, batch(new Mutation.ClearScope(Scope.farm("f2"))), Outcome.APPLIED);
    filtered.applied(
        10,
        new Entry.Command(UUID.randomUUID(), new Entry.Operation.Clear(Kind.RECENT, null)),
        Outcome.APPLIED);
    filtered.restored(20);

    assertThat(items(filtered, 7, 5))
        .map(item -> item.replaceAll(",\"(listener|name).*,", ","))
        .containsExactly(
            "{\"index\":7}",
            "{\"op\":\"delete\",\"kind\":\"http\",\"scope\":\"f1\",\"index\":8}",
            "{\"op\":\"clear\",\"kind\":\"http\",\"scope\":\"f2\",\"index\":9}",
            "{\"index\":10}",
            "{\"index\":20}");
  }

  @Test
  void warnsOnceThatFilterCannotMatchRedactedKeys() {
    SecretRedactor masked = FakeLocalRecordView.redactor(key -> true);
    ObjectNode request = JsonNodeFactory.instance.objectNode().put("who", "client");
    WatchCommandStream guessing =
        new WatchCommandStream(ChangeFilter.fromRequest(request, masked), masked, GONE);
    guessing.applied(8, batch(new Mutation.Put(SESSION)), Outcome.APPLIED);
    guessing.applied(9, batch(new Mutation.Put(SESSION)), Outcome.APPLIED);

    assertThat(items(guessing, 7, 4))
        .containsExactly(
            "{\"index\":7}",
            "{\"index\":8}",
            "{\"index\":8,\"secretsSkipped\":true}",
            "{\"index\":9}");
  }

  @Test
  void rejectsUnknownOperationInFilter() {
    ObjectNode request = JsonNodeFactory.instance.objectNode();
    request.putArray("ops").add("puts");

    assertThatThrownBy(
            () -> ChangeFilter.fromRequest(request, FakeLocalRecordView.redactor(key -> false)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("\"puts\"");
  }

  @Test
  void slowClientGetsErrorWhenQueueOverflows() throws Exception {
    Entry full =
        batch(
            Collections.nCopies(WatchCommandStream.MAX_QUEUED_CHANGES, new Mutation.Put(SESSION))
                .toArray(Mutation[]::new));
    watch.applied(1, full, Outcome.APPLIED);
    DisconnectingReply reply = new DisconnectingReply(Integer.MAX_VALUE);

    watch.sendChangesUntilDisconnected(reply, 0);

    assertThat(reply.error).contains("fell more than " + WatchCommandStream.MAX_QUEUED_CHANGES);
  }

  private static Entry batch(Mutation... mutations) {
    return new Entry.Batch("lb1", 1, 1, List.of(mutations));
  }

  /** Returns the items that a client receives if it disconnects after {@code count} items. */
  private List<String> items(long index, int count) {
    return items(watch, index, count);
  }

  private static List<String> items(WatchCommandStream of, long index, int count) {
    DisconnectingReply reply = new DisconnectingReply(count);
    assertThatThrownBy(() -> of.sendChangesUntilDisconnected(reply, index))
        .hasMessage("the client left");
    return reply.items;
  }

  private static final class DisconnectingReply implements ControlResponse {
    private final List<String> items = new ArrayList<>();
    private final int maxItems;
    private String error = "";

    DisconnectingReply(int maxItems) {
      this.maxItems = maxItems;
    }

    @Override
    public void sendItem(JsonNode item) throws IOException {
      items.add(item.toString());
    }

    @Override
    public void flush() throws IOException {
      if (items.size() >= maxItems) {
        throw new IOException("the client left");
      }
    }

    @Override
    public void sendResult(int exit, JsonNode result) {
      throw new IllegalStateException("a watch has no result");
    }

    @Override
    public void sendError(int exit, String words) {
      assertThat(exit).isEqualTo(ExitCode.TRY_AGAIN);
      error = words;
    }
  }
}
