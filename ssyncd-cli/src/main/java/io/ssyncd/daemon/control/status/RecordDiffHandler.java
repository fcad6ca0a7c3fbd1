package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.diff.TableDiff;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Handles the {@code diff} request, which compares the records of two members. Scripts depend on
 * the JSON response (version 1), so the format must stay compatible.
 */
public final class RecordDiffHandler implements ControlHandler {
  private static final int DEFAULT_LIMIT = 100;
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private final SyncNode node;

  public RecordDiffHandler(SyncNode node) {
    this.node = node;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    TableDiff diff =
        node.diff(
            request.path("first").asText(),
            request.path("second").asText(),
            request.path("limit").asInt(DEFAULT_LIMIT));
    reply.sendResult(diff.equal() ? ExitCode.OK : ExitCode.REFUSED, toJson(diff, redactor));
  }

  private static ObjectNode toJson(TableDiff diff, SecretRedactor redactor) {
    ObjectNode document = JSON.objectNode();
    document.put("version", 1);
    document.put("result", diff.equal() ? "equal" : "differs");
    document.putArray("members").add(diff.first()).add(diff.second());
    document.put("index", diff.index());
    ArrayNode scopes = document.putArray("scopes");
    for (TableDiff.ScopeDiff scope : diff.scopes()) {
      scopes
          .addObject()
          .put("kind", scope.scope().kind().word())
          .put("scope", scope.scope().name())
          .put("result", scope.equal() ? "equal" : "differs")
          .putArray("records")
          .add(scope.first())
          .add(scope.second());
    }
    ArrayNode records = document.putArray("records");
    for (TableDiff.RecordDiff record : diff.records()) {
      ObjectNode item = records.addObject();
      item.set("first", recordToJson(record.first(), redactor));
      item.set("second", recordToJson(record.second(), redactor));
    }
    document.put("more", diff.more());
    ArrayNode rest = document.putArray("rest");
    diff.rest().forEach(rest::add);
    return document;
  }

  private static @Nullable ObjectNode recordToJson(
      @Nullable SessionRecord record, SecretRedactor redactor) {
    return record == null ? null : redactor.recordToJson(record);
  }
}
