package io.ssyncd.embed;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.table.state.SavedTableReader;
import io.ssyncd.table.state.UnusableSnapshotException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.concurrent.CompletionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements {@link ClusterMember#backup}. */
final class MemberBackup {
  private static final Logger log = LoggerFactory.getLogger(MemberBackup.class);

  private MemberBackup() {}

  /** Blocks until the file is on disk. */
  static void write(MemberRuntime runtime, SyncNode node, ReplicatedLog raft, Path file) {
    if (node.halted().isDone() || raft.status().role() == Role.INACTIVE && raft.outside() == null) {
      throw new ClusterUnavailableException(
          "No backup was written, because the member has stopped.");
    }
    boolean current = hasCaughtUp(runtime, raft);
    if (!current) {
      log.warn("This member has no quorum, so the backup {} may lack the latest writes.", file);
    }
    Path temporary = file.resolveSibling("." + file.getFileName() + "." + runtime.newId());
    try {
      try {
        AtomicFile.replace(
            file,
            temporary,
            to -> save(node, to),
            AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY,
            () -> {
              if (!current && logIndexOf(file) > logIndexOf(temporary)) {
                throw new ClusterUnavailableException(
                    "The backup "
                        + file
                        + " was kept, because this member has no quorum and its state is older."
                        + " Choose another file name to save that state.");
              }
            });
      } finally {
        Files.deleteIfExists(temporary);
      }
    } catch (IOException e) {
      throw new CompletionException(
          new IOException("The backup " + file + " cannot be written: " + describe(e, file), e));
    }
  }

  private static String describe(IOException error, Path file) {
    if (Files.isDirectory(file)) {
      return "it is a directory";
    }
    return error instanceof NoSuchFileException ? "its directory does not exist" : error.toString();
  }

  private static boolean hasCaughtUp(MemberRuntime runtime, ReplicatedLog raft) {
    if (raft.status().quorum()
        && runtime.join(raft.barrier().handle((index, error) -> error == null))) {
      return true;
    }
    if (raft.status().quorum()) {
      throw new ClusterUnavailableException(
          "No backup was written, because this member has not caught up with the leader yet.");
    }
    return false;
  }

  /** Returns 0 if the file is missing or is not a backup. */
  private static long logIndexOf(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return new SavedTableReader(in).header().index();
    } catch (NoSuchFileException | UnusableSnapshotException e) {
      return 0;
    }
  }

  private static void save(SyncNode node, OutputStream to) throws IOException {
    try {
      var unused = node.saveLocalReplica(to, key -> false);
    } catch (LogUnavailableException e) {
      throw new ClusterUnavailableException(String.valueOf(e.getMessage()));
    }
  }
}
