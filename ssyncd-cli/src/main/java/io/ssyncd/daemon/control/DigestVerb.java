package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.DigestReport;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.util.concurrent.ExecutionException;

/**
 * Handles the {@code digest} request, which compares checksums of the replicated state across the
 * members.
 */
final class DigestVerb implements Verb {
  private final SyncNode node;

  DigestVerb(SyncNode node) {
    this.node = node;
  }

  @Override
  public void answer(ObjectNode request, Reply reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    Masked masked = Masked.on(node, request, reply);
    try {
      DigestReport report = node.compareDigests().get();
      reply.result(DigestJson.exit(report), DigestJson.of(report, masked.digests(node.table())));
    } catch (ExecutionException e) {
      if (e.getCause() instanceof LogUnavailableException unavailable) {
        throw unavailable;
      }
      throw new IllegalStateException(
          "comparing the members' replicated state failed", e.getCause());
    }
  }
}
