package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.Hash;
import io.ssyncd.files.ScanDepth;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Handles other members' requests about this host's file sets. Never blocks, because disk reads run
 * on a separate executor.
 */
final class FileSetRequestHandler {
  private final Map<String, FileSetWorker> sets;
  private final SharedFileSetDependencies context;
  private final Executor disk;

  /** Creates a handler that reads file contents on the {@code disk} executor. */
  FileSetRequestHandler(
      Map<String, FileSetWorker> sets, SharedFileSetDependencies context, Executor disk) {
    this.sets = sets;
    this.context = context;
    this.disk = disk;
  }

  /** Returns the current state of each of this host's file sets, by name. */
  SortedMap<String, FileSetMemberState> localFileSetStates() {
    SortedMap<String, FileSetMemberState> states = new TreeMap<>();
    sets.forEach((name, set) -> states.put(name, set.stateReportedToPeers()));
    return states;
  }

  /**
   * Handles an encoded request from another member; see {@link
   * io.ssyncd.log.ReplicatedLog.Questions}. The future fails if the request is refused.
   */
  CompletableFuture<byte[]> handle(String senderName, byte[] encodedRequest) {
    try {
      FileSetPeerRequest request = FileSetPeerRequest.decode(encodedRequest);
      if (request.kind() == FileSetPeerRequest.FileSetRequestType.STATES) {
        return CompletableFuture.completedFuture(FileSetMemberState.encode(localFileSetStates()));
      }
      FileSetWorker set = sets.get(request.set());
      if (set == null) {
        throw new IOException("file set " + request.set() + " is not configured on this member");
      }
      return switch (request.kind()) {
        case CHUNK, WHOLE -> {
          CompletableFuture<byte[]> response = new CompletableFuture<>();
          disk.execute(
              () ->
                  respondWithRequestedBlobs(
                      senderName, set.localDirectory().fileSetConfig(), request, response));
          yield response;
        }
        case RELOAD -> {
          set.requestReload(request.offsetOrVersion());
          yield CompletableFuture.completedFuture(new byte[0]);
        }
        case VERIFY -> {
          long before = System.currentTimeMillis();
          set.execute(() -> set.scan(ScanDepth.ALL_FILES));
          yield CompletableFuture.completedFuture(
              ByteBuffer.allocate(Long.BYTES).putLong(before).array());
        }
        case DISMISS ->
            set.dismissConflictCopies()
                .thenApply(count -> ByteBuffer.allocate(Integer.BYTES).putInt(count).array());
        case STATES ->
            throw new IllegalStateException(
                "internal error: a request for member states reached the handler for a single file"
                    + " set");
      };
    } catch (IOException | RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * Reads the requested file contents and completes the response future. A failure completes the
   * future with the original, unwrapped exception, because its message is shown to operators on the
   * requesting member.
   */
  private void respondWithRequestedBlobs(
      String from, FileSet set, FileSetPeerRequest request, CompletableFuture<byte[]> response) {
    try {
      response.complete(readBlobsForAuthorizedMember(from, set, request));
    } catch (IOException | RuntimeException e) {
      response.completeExceptionally(e);
    }
  }

  /**
   * Returns the requested file contents, but only to a member that is configured to hold the file
   * set.
   */
  private byte[] readBlobsForAuthorizedMember(
      String requestingMember, FileSet set, FileSetPeerRequest request) throws IOException {
    if (FileSetPeerStates.membersAssignedToFileSet(context.link(), set).stream()
        .noneMatch(to -> to.name().equals(requestingMember))) {
      throw new IOException(requestingMember + " is not a member of file set " + set.name());
    }
    if (!context
        .contents()
        .areBlobsPartOfFileSet(set.name(), request.manifest(), request.hashes())) {
      throw new IOException(
          "no version of file set "
              + set.name()
              + " contains the requested hashes "
              + request.hashes());
    }
    return request.kind() == FileSetPeerRequest.FileSetRequestType.WHOLE
        ? readSmallBlobs(request.hashes())
        : context
            .contents()
            .blobs()
            .read(
                request.hashes().get(0), request.offsetOrVersion(), FileSetPeerRequest.CHUNK_BYTES);
  }

  private byte[] readSmallBlobs(List<Hash> wanted) throws IOException {
    ByteBuffer response = ByteBuffer.allocate(FileSetPeerRequest.CHUNK_BYTES);
    for (Hash hash : wanted) {
      int maxBytes = response.remaining() - Short.BYTES;
      long size = context.contents().blobs().size(hash);
      if (size > maxBytes || size < 0 && response.position() > 0) {
        // Return what was read so far. The requester fetches the rest later, possibly from another
        // member.
        break;
      }
      byte[] blob = context.contents().blobs().read(hash, 0, maxBytes);
      response.putShort((short) blob.length).put(blob);
    }
    return Arrays.copyOf(response.array(), response.position());
  }
}
