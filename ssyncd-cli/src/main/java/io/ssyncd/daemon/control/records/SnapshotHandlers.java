package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BinaryNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.SnapshotResponses.AbandonResponse;
import io.ssyncd.cli.response.SnapshotResponses.Chunk;
import io.ssyncd.cli.response.SnapshotResponses.RestoreResponse;
import io.ssyncd.cli.response.SnapshotResponses.SaveResponse;
import io.ssyncd.cli.response.SnapshotResponses.SnapshotHeader;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.RestoreRefusedException;
import io.ssyncd.node.internal.RestoreReport;
import io.ssyncd.session.Kind;
import io.ssyncd.table.state.SavedTable;
import io.ssyncd.table.state.UnusableSnapshotException;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * Handles {@code snapshot save} and {@code snapshot restore}. The client reads and writes the file,
 * so the operator's permissions apply, not the daemon's. A saved snapshot is sent as Base64 reply
 * items. A snapshot to restore arrives as raw bytes after the request.
 */
public final class SnapshotHandlers {
  private static final int CHUNK_BYTES = 24 * 1024;

  private final SyncNode node;
  private final BooleanSupplier holdsFileSetHistory;

  public SnapshotHandlers(SyncNode node, BooleanSupplier holdsFileSetHistory) {
    this.node = node;
    this.holdsFileSetHistory = holdsFileSetHistory;
  }

  public Map<String, ControlHandler> handlersByName() {
    return Map.of(
        "snapshot-save", this::handleSave,
        "snapshot-restore", this::handleRestore,
        "snapshot-abandon", (request, reply) -> handleAbandonSnapshotRestore(reply));
  }

  private void handleSave(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    SecretRedactor redactor = SecretRedactor.forRequest(node, request, reply);
    if (holdsFileSetHistory.getAsBoolean() && !reply.clientCredentials().canSeeSecrets()) {
      throw new NotPermittedException(
          "the snapshot would contain the history of file sets, which can quote the output of their"
              + " commands, so only "
              + ControlClientCredentials.SECRET_READERS_TEXT
              + " may save it");
    }
    OutputStream to = new BufferedOutputStream(new ReplyOutputStream(reply), CHUNK_BYTES);
    boolean allowStale = request.path("allowStale").asBoolean();
    boolean stale =
        allowStale && (!node.status().quorum() || node.replicaState() == ReplicaState.REMOVED);
    Optional<SavedTable> saved;
    try {
      saved =
          stale
              ? node.saveLocalReplica(to, redactor::mustHideKeyFromClient)
              : node.save(to, redactor::mustHideKeyFromClient);
    } catch (LogUnavailableException e) {
      // Both methods fail before they write anything.
      if (!allowStale) {
        throw new LogUnavailableException(
            String.valueOf(e.getMessage()).replaceFirst("\\.$", "")
                + ". Nothing was saved. Add --allow-stale to save this member's state, which may"
                + " lack the latest changes.",
            e);
      }
      stale = true;
      saved = node.saveLocalReplica(to, redactor::mustHideKeyFromClient);
    }
    if (saved.isEmpty()) {
      throw new NotPermittedException(
          "the snapshot would contain session keys that may be passwords, or map entries, so only "
              + ControlClientCredentials.SECRET_READERS_TEXT
              + " may save it");
    }
    to.flush();
    String notice =
        "This member is not part of a quorum, so the file may lack the latest changes, and may"
            + " include changes that were never committed.";
    reply.sendResult(
        ExitCode.OK,
        new SaveResponse(
            SnapshotHeader.of(saved.get()), stale, stale ? Optional.of(notice) : Optional.empty()));
  }

  private void handleRestore(ObjectNode request, ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException, NotPermittedException {
    InputStream body = reply.requestBody();
    try {
      reply.clientCredentials().requirePermissionToAddSessions(node);
      Set<Kind> included = EnumSet.noneOf(Kind.class);
      for (JsonNode word : request.path("include")) {
        included.add(new ConfiguredRecordKinds(node.kinds()).parseKind(word.asText()));
      }
      RestoreReport report = node.restore(body, request.path("otherCluster").asBoolean(), included);
      reply.sendResult(
          ExitCode.OK,
          new RestoreResponse(
              SnapshotHeader.of(report.saved()),
              report.index(),
              report.kept(),
              RestoreResponse.countSkippedOverrides(report.saved(), included)));
    } catch (UnusableSnapshotException | RestoreRefusedException e) {
      discardRest(body);
      reply.sendError(ExitCode.REFUSED, String.valueOf(e.getMessage()));
    } catch (IllegalArgumentException | LogUnavailableException | NotPermittedException e) {
      discardRest(body);
      throw e;
    }
  }

  /**
   * Discards the rest of the request body before an error is sent. Closing the socket with unread
   * bytes would reset the connection, and the client would lose the error.
   */
  private static void discardRest(InputStream body) throws IOException {
    body.transferTo(OutputStream.nullOutputStream());
  }

  private void handleAbandonSnapshotRestore(ControlResponse reply)
      throws IOException, InterruptedException, LogUnavailableException {
    reply.sendResult(ExitCode.OK, new AbandonResponse(node.abandonRestore()));
  }

  /** An output stream that sends each write to the client as one Base64 reply item. */
  private static final class ReplyOutputStream extends OutputStream {
    private final ControlResponse reply;

    ReplyOutputStream(ControlResponse reply) {
      this.reply = reply;
    }

    @Override
    public void write(int b) throws IOException {
      write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      reply.sendItem(
          new Chunk(BinaryNode.valueOf(Arrays.copyOfRange(bytes, offset, offset + length))));
    }
  }
}
