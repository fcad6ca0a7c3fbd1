package io.ssyncd.daemon.control;

import static io.ssyncd.daemon.control.FakeLocalRecordView.UNKNOWN_SERVICE;
import static io.ssyncd.daemon.control.FakeLocalRecordView.UNNAMED;
import static io.ssyncd.daemon.control.FakeLocalRecordView.WEB;
import static io.ssyncd.daemon.control.FakeLocalRecordView.session;
import static io.ssyncd.daemon.control.FakeLocalRecordView.sessionByPosition;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.LegacyListingWriter;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.HttpSession;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests how control responses show the Pound listener, service and backend of a session, whether
 * stored as stable labels or as positions in pound.cfg.
 */
@Timeout(120)
public class SessionLocationOutputTest {
  private static final List<HttpSession> SESSIONS =
      List.of(
          session(UNKNOWN_SERVICE, "lost", 0),
          session(UNNAMED, "bob", 0),
          session(UNNAMED, "cid", 7),
          session(WEB, "ann", 1),
          sessionByPosition(0, "zoe", 0));

  @TempDir static Path dir;
  private static SyncNode node;
  private static ControlDispatcher dispatcher;

  @BeforeAll
  static void start() throws Exception {
    node = new TestFarm(SESSIONS, key -> false).start(dir);
    dispatcher = new ControlDispatcher(node, () -> {});
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  @Test
  void showCommandReportsListenerServiceAndBackendOfEachSession() throws Exception {
    List<JsonNode> items = items("show", "kind", "http");

    assertThat(items)
        .map(item -> item.path("key").asText() + " " + formatLocation(item))
        .containsExactly(
            "ann 0/0/1 443 \"web\" 8081 true true",
            "zoe 0/0/0 443 \"web\" 8080 true true",
            "bob 0/1/0 443 null 8080 true true",
            "cid 0/1/2863267847 443 null null true false",
            "lost 2147484091/195948557/2863267840 443 null null false false");
    assertThat(items).allMatch(item -> item.path("address").asText().startsWith("10.0.0.1"));
  }

  @Test
  void legacyListingFallsBackToRawIdForUnknownService() throws Exception {
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    items("show", "kind", "http").forEach(new LegacyListingWriter(text::writeBytes)::writeSession);

    assertThat(text.toString(StandardCharsets.UTF_8))
        .isEqualTo(
            """
            farm:  shop
            \thttp Listener: 0
             \t\tService: 0
            \t\t\tSession: ann [ 1700000000 ] >> 10.0.0.11
            \t\t\tSession: zoe [ 1700000000 ] >> 10.0.0.10
             \t\tService: 1
            \t\t\tSession: bob [ 1700000000 ] >> 10.0.0.10
            \t\t\tSession: cid [ 1700000000 ] >> 10.0.0.17
            \thttp Listener: 2147484091
             \t\tService: 195948557
            \t\t\tSession: lost [ 1700000000 ] >> 10.0.0.10
            """);
  }

  @Test
  void countCommandReportsSessionsPerService() throws Exception {
    assertThat(items("count", "kind", "http").get(0).path("services"))
        .map(JsonNode::toString)
        .hasSize(3)
        .first()
        .isEqualTo(
            "{\"listener\":0,\"service\":0,\"port\":443,\"serviceName\":\"web\","
                + "\"serviceHere\":true,\"count\":2}");
  }

  @Test
  void findAndHistoryCommandsReportServiceAndBackend() throws Exception {
    JsonNode found = result("find", "who", "ann").path("matches").path(0);
    assertThat(formatLocation(found)).isEqualTo("0/0/1 443 \"web\" 8081 true true");
    assertThat(found.path("since").path("index").asLong()).isPositive();

    JsonNode record = result("history", "who", "ann").path("records").path(0);
    assertThat(record.path("serviceName").asText()).isEqualTo("web");
    JsonNode change = record.path("changes").path(0);
    assertThat(change.path("backend").asLong()).isEqualTo(1);
    assertThat(change.path("backendPort").asLong()).isEqualTo(8081);
    assertThat(change.path("address").asText()).isEqualTo("10.0.0.11");
  }

  @Test
  void topCommandReportsListenerServiceAndPortOfEachBackend() throws Exception {
    assertThat(result("top", "", "").path("backends"))
        .map(SessionLocationOutputTest::formatLocation)
        .containsExactly(
            "0/0/0 443 \"web\" 8080 true true",
            "0/0/1 443 \"web\" 8081 true true",
            "0/1/0 443 null 8080 true true",
            "0/1/2863267847 443 null null true false",
            "2147484091/195948557/2863267840 443 null null false false");
  }

  @Test
  void purgeFindsSessionOfLocallyUnknownService() throws Exception {
    ObjectNode request = JsonNodeFactory.instance.objectNode().put("verb", "purge");
    request.put("key", "lost").put("dryRun", true).put("scope", "shop");

    assertThat(sendRequest(request).result.path("scopes").path(0).path("records").asInt())
        .isEqualTo(1);
  }

  private static String formatLocation(JsonNode item) {
    return String.format(
        "%s/%s/%s %s %s %s %s %s",
        item.path("listener"),
        item.path("service"),
        item.path("backend"),
        item.path("port"),
        item.path("serviceName"),
        item.path("backendPort"),
        item.path("serviceHere"),
        item.path("backendHere"));
  }

  private static List<JsonNode> items(String command, String field, String value) throws Exception {
    return sendRequest(request(command, field, value)).items;
  }

  private static JsonNode result(String command, String field, String value) throws Exception {
    return sendRequest(request(command, field, value)).result;
  }

  private static ObjectNode request(String command, String field, String value) {
    return JsonNodeFactory.instance.objectNode().put("verb", command).put(field, value);
  }

  private static CollectedReply sendRequest(ObjectNode request) throws Exception {
    CollectedReply response = new CollectedReply();
    dispatcher.dispatch(request, response);
    return response;
  }

  private static final class CollectedReply implements ControlResponse {
    private final List<JsonNode> items = new ArrayList<>();
    private JsonNode result = JsonNodeFactory.instance.nullNode();

    @Override
    public void sendItem(JsonNode item) {
      items.add(item);
    }

    @Override
    public void flush() {}

    @Override
    public void sendResult(int exit, JsonNode response) {
      result = response;
    }

    @Override
    public void sendError(int exit, String error) {
      throw new AssertionError(exit + ": " + error);
    }
  }
}
