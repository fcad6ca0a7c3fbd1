package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DiffResponse;
import io.ssyncd.cli.response.DiffResponse.FarmOrTableDiff;
import io.ssyncd.cli.response.DiffResponse.RecordPair;
import io.ssyncd.cli.response.RecordView;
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
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Handles the {@code diff} request, which compares the records of two members. Scripts depend on
 * the JSON response (version 1), so the format must stay compatible.
 */
public final class RecordDiffHandler implements ControlHandler {
  private static final int DEFAULT_LIMIT = 100;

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
    reply.sendResult(diff.equal() ? ExitCode.OK : ExitCode.REFUSED, toResponse(diff, redactor));
  }

  private static DiffResponse toResponse(TableDiff diff, SecretRedactor redactor) {
    return new DiffResponse(
        1,
        diff.equal() ? "equal" : "differs",
        List.of(diff.first(), diff.second()),
        diff.index(),
        diff.scopes().stream().map(RecordDiffHandler::toView).toList(),
        diff.records().stream()
            .map(
                pair ->
                    new RecordPair(toView(pair.first(), redactor), toView(pair.second(), redactor)))
            .toList(),
        diff.more(),
        diff.rest());
  }

  private static FarmOrTableDiff toView(TableDiff.ScopeDiff diff) {
    return new FarmOrTableDiff(
        diff.scope().kind().word(),
        diff.scope().name(),
        diff.equal() ? "equal" : "differs",
        List.of(diff.first(), diff.second()));
  }

  private static Optional<RecordView> toView(
      @Nullable SessionRecord record, SecretRedactor redactor) {
    return Optional.ofNullable(record).map(redactor::recordToJson).map(RecordView::new);
  }
}
