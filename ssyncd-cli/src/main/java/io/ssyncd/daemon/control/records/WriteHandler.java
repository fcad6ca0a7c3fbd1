package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.WriteResponse;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.WriteReport;
import io.ssyncd.node.WriteRequest;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.ExecutionException;

/**
 * Handles {@code write}, which writes replicated records to the proxy or the kernel. The response
 * is a {@link WriteResponse}.
 */
public final class WriteHandler implements ControlHandler {
  private final SyncNode node;

  public WriteHandler(SyncNode node) {
    this.node = node;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException {
    try {
      WriteReport report =
          node.write(parseRequest(request, new ConfiguredRecordKinds(node.kinds()))).get();
      sendReport(report, reply);
    } catch (ExecutionException e) {
      throw new IllegalStateException(
          "writing records to the proxy or the kernel failed", e.getCause());
    }
  }

  /**
   * Parses a {@code write} request. If the request field {@code all} is true, the write covers
   * every record kind configured in this daemon, even kinds that an older ssyncdctl does not know.
   */
  static WriteRequest parseRequest(ObjectNode request, ConfiguredRecordKinds configuredKinds) {
    Set<Kind> kinds = EnumSet.noneOf(Kind.class);
    request.path("kinds").forEach(word -> kinds.add(configuredKinds.parseKind(word.asText())));
    if (kinds.isEmpty()) {
      throw new IllegalArgumentException(
          "specify the record kind to write: " + configuredKinds.joinKindNames(", ") + " or all");
    }
    if (request.path("all").asBoolean()) {
      kinds.addAll(configuredKinds.allKinds());
    }
    Scope scope =
        request.hasNonNull("scope") && kinds.size() == 1
            ? new Scope(kinds.iterator().next(), request.path("scope").asText())
            : null;
    return new WriteRequest(
        kinds,
        scope,
        request.path("dryRun").asBoolean(),
        request.path("lastKnown").asBoolean(),
        request.path("force").asBoolean());
  }

  static void sendReport(WriteReport report, ControlResponse reply) throws IOException {
    int exitCode =
        switch (report.result()) {
          case OK -> ExitCode.OK;
          case PARTIAL, REFUSED -> ExitCode.REFUSED;
          case NOT_WHILE_INGESTING, UNAVAILABLE -> ExitCode.TRY_AGAIN;
        };
    reply.sendResult(exitCode, WriteResponse.of(report));
  }
}
