package io.ssyncd.daemon.control.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.DigestResponse;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.DigestReport;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.util.concurrent.ExecutionException;

/**
 * Handles the {@code digest} request, which compares checksums of the replicated state across the
 * members.
 */
public final class DigestHandler implements ControlHandler {
  private final SyncNode node;

  public DigestHandler(SyncNode node) {
    this.node = node;
  }

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    try {
      DigestReport report = node.compareDigests().get();
      // TRY_AGAIN means that no digests differ, but that a member could not be compared.
      int exitCode =
          report.differs() ? ExitCode.REFUSED : report.equal() ? ExitCode.OK : ExitCode.TRY_AGAIN;
      reply.sendResult(
          exitCode, DigestResponse.of(report, redactor.createDigestRedactor(node.table())));
    } catch (ExecutionException e) {
      if (e.getCause() instanceof LogUnavailableException unavailable) {
        throw unavailable;
      }
      throw new IllegalStateException(
          "comparing the members' replicated state failed", e.getCause());
    }
  }
}
