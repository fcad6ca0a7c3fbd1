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
final class Answers {
  private final Map<String, LocalSet> sets;
  private final Shared shared;
  private final Executor disk;

  /** Creates a handler that reads file contents on the {@code disk} executor. */
  Answers(Map<String, LocalSet> sets, Shared shared, Executor disk) {
    this.sets = sets;
    this.shared = shared;
    this.disk = disk;
  }

  /** Returns the current state of each of this host's file sets, by name. */
  SortedMap<String, MemberState> states() {
    SortedMap<String, MemberState> states = new TreeMap<>();
    sets.forEach((name, set) -> states.put(name, set.state()));
    return states;
  }

  /**
   * Handles an encoded request from another member; see {@link
   * io.ssyncd.log.ReplicatedLog.Questions}. The future fails if the request is refused.
   */
  CompletableFuture<byte[]> answer(String from, byte[] bytes) {
    try {
      Question question = Question.decode(bytes);
      if (question.kind() == Question.Kind.STATES) {
        return CompletableFuture.completedFuture(MemberState.encode(states()));
      }
      LocalSet set = sets.get(question.set());
      if (set == null) {
        throw new IOException("file set " + question.set() + " is not configured on this member");
      }
      return switch (question.kind()) {
        case CHUNK, WHOLE -> {
          CompletableFuture<byte[]> answer = new CompletableFuture<>();
          disk.execute(() -> read(from, set.tree().set(), question, answer));
          yield answer;
        }
        case RELOAD -> {
          set.reload(question.number());
          yield CompletableFuture.completedFuture(new byte[0]);
        }
        case VERIFY -> {
          long before = System.currentTimeMillis();
          set.execute(() -> set.look(ScanDepth.ALL_FILES));
          yield CompletableFuture.completedFuture(
              ByteBuffer.allocate(Long.BYTES).putLong(before).array());
        }
        case DISMISS ->
            set.dismiss()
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
   * Reads the requested contents and completes the response. Exceptions are not wrapped, because
   * operators of the requesting member see their text.
   */
  private void read(String from, FileSet set, Question question, CompletableFuture<byte[]> answer) {
    try {
      answer.complete(contents(from, set, question));
    } catch (IOException | RuntimeException e) {
      answer.completeExceptionally(e);
    }
  }

  /**
   * Returns the requested file contents, but only to a member that is configured to hold the file
   * set.
   */
  private byte[] contents(String from, FileSet set, Question question) throws IOException {
    if (Peers.members(shared.link(), set).stream().noneMatch(to -> to.name().equals(from))) {
      throw new IOException(from + " is not a member of file set " + set.name());
    }
    if (!shared.contents().names(set.name(), question.manifest(), question.hashes())) {
      throw new IOException(
          "no version of file set "
              + set.name()
              + " contains the requested hashes "
              + question.hashes());
    }
    return question.kind() == Question.Kind.WHOLE
        ? whole(question.hashes())
        : shared
            .contents()
            .blobs()
            .read(question.hashes().get(0), question.number(), Question.CHUNK_BYTES);
  }

  private byte[] whole(List<Hash> wanted) throws IOException {
    ByteBuffer answer = ByteBuffer.allocate(Question.CHUNK_BYTES);
    for (Hash hash : wanted) {
      int most = answer.remaining() - Short.BYTES;
      long size = shared.contents().blobs().size(hash);
      if (size > most || size < 0 && answer.position() > 0) {
        break; // Return what was read so far. The requester fetches the rest later, possibly from
               // another
        // member.
      }
      byte[] its = shared.contents().blobs().read(hash, 0, most);
      answer.putShort((short) its.length).put(its);
    }
    return Arrays.copyOf(answer.array(), answer.position());
  }
}
