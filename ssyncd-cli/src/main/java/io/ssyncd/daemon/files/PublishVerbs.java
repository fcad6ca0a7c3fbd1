package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Access;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.NotPermittedException;
import io.ssyncd.daemon.control.Reply;
import io.ssyncd.daemon.control.Verb;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.SetStatus;
import io.ssyncd.files.SetVersion;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Handles {@code files-write} and {@code files-restore}, which publish a version of a file set to
 * all members.
 */
final class PublishVerbs {
  /** The note on a version is limited in size because the note is stored in the Raft log. */
  private static final int MOST_NOTE_BYTES = 200;

  private final FileSets sets;

  PublishVerbs(FileSets sets) {
    this.sets = sets;
  }

  Map<String, Verb> all() {
    return Map.of("files-write", new Write(sets), "files-restore", new Restore(sets));
  }

  private static final class Write extends Named {
    Write(FileSets sets) {
      super(sets);
    }

    @Override
    void answer(SetStatus set, ObjectNode request, Reply reply)
        throws IOException,
            InterruptedException,
            RefusedException,
            LogUnavailableException,
            NotPermittedException {
      String note = request.path("note").asText("");
      if (note.getBytes(StandardCharsets.UTF_8).length > MOST_NOTE_BYTES) {
        throw new IllegalArgumentException(
            "the note must not be longer than " + MOST_NOTE_BYTES + " bytes");
      }
      boolean dryRun = request.path("dryRun").asBoolean();
      CompletableFuture<SetVersion> wish =
          sets.publish(
              set.set().name(),
              from(request, reply.access()),
              note,
              dryRun,
              request.path("force").asBoolean());
      published(sets, set, wish, dryRun, reply);
    }

    /**
     * Returns the directory given with {@code --from}. Only root may use the option, because the
     * daemon reads the directory with its own privileges (usually root's) and publishes the
     * contents to all members.
     */
    private static Optional<Path> from(ObjectNode request, Access access)
        throws NotPermittedException, RefusedException {
      if (!request.hasNonNull("from")) {
        return Optional.empty();
      }
      if (!access.isOwner()) {
        throw new NotPermittedException(
            "only root may use --from, because that option can publish any directory that the"
                + " daemon can read. Omit --from to publish the file set's own directory");
      }
      try {
        Path from = Path.of(request.path("from").asText());
        if (from.isAbsolute()) {
          if (!Files.isDirectory(from)) {
            throw new RefusedException(
                RefusedException.Reason.SHRUNK,
                from
                    + " is not a directory that the daemon can access. The systemd unit hides /home"
                    + " and /root from the daemon");
          }
          return Optional.of(from);
        }
      } catch (InvalidPathException e) {
        throw new IllegalArgumentException("--from is not a valid path: " + e.getReason(), e);
      }
      throw new IllegalArgumentException("--from must be an absolute path");
    }
  }

  private static final class Restore extends Named {
    Restore(FileSets sets) {
      super(sets);
    }

    @Override
    void answer(SetStatus set, ObjectNode request, Reply reply)
        throws IOException, InterruptedException, RefusedException, LogUnavailableException {
      String name = set.set().name();
      if (request.path("lastKnown").asBoolean()) {
        SetVersion written =
            Awaited.end(
                sets.restoreLastKnown(name),
                () ->
                    "restoring the file set's directory from the newest version stored on this"
                        + " member",
                reply);
        reply.result(
            Exit.OK, SetsJson.version(written).put("set", name).put("result", "last-known"));
        return;
      }
      long version = request.path("number").asLong();
      if (version < 0) {
        throw new IllegalArgumentException(
            "the version must be a number that ssyncdctl files history lists");
      }
      published(sets, set, sets.restore(name, version), /* dryRun= */ false, reply);
    }
  }

  /** Waits for the publication to finish, and sends the outcome to the client. */
  private static void published(
      FileSets sets,
      SetStatus before,
      CompletableFuture<SetVersion> wish,
      boolean dryRun,
      Reply reply)
      throws IOException, InterruptedException, RefusedException, LogUnavailableException {
    String name = before.set().name();
    SetVersion end = Awaited.end(wish, () -> Awaited.step(sets, name), reply);
    String result = result(before.current(), end, dryRun);
    boolean good = !result.equals("dropped") && !result.equals("back");
    reply.result(
        good ? Exit.OK : Exit.REFUSED,
        SetsJson.version(end).put("set", name).put("result", result));
  }

  /** Returns the value of the JSON field {@code result} for a finished publication. */
  static String result(@Nullable SetVersion before, SetVersion end, boolean dryRun) {
    return switch (end.state()) {
      case DROPPED -> dryRun && (end.why() == null || end.why().isEmpty()) ? "dry-run" : "dropped";
      case BACK -> "back";
      case STAGED, LIVE, PROVEN ->
          before != null && before.number() == end.number() ? "unchanged" : "live";
    };
  }
}
