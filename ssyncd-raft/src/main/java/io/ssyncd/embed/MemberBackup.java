package io.ssyncd.embed;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements {@link ClusterMember#backup}. */
final class MemberBackup {
  private static final Logger log = LoggerFactory.getLogger(MemberBackup.class);

  private MemberBackup() {}

  /** Blocks until the file is on disk. */
  static void write(SyncNode node, ReplicatedLog raft, Path file) {
    if (node.halted().isDone() || raft.status().role() == Role.INACTIVE && raft.outside() == null) {
      throw new ClusterUnavailableException(
          "No backup was written, because the member has stopped.");
    }
    if (!hasCaughtUp(raft)) {
      log.warn("This member has no quorum, so the backup {} may lack the latest writes.", file);
    }
    Path temporary = file.resolveSibling("." + file.getFileName() + "." + UUID.randomUUID());
    try {
      try {
        AtomicFile.replace(
            file,
            temporary,
            to -> save(node, to),
            AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY,
            () -> {});
      } finally {
        Files.deleteIfExists(temporary);
      }
    } catch (IOException e) {
      throw new CompletionException(
          new IOException("The backup " + file + " cannot be written: " + e, e));
    }
  }

  private static boolean hasCaughtUp(ReplicatedLog raft) {
    return raft.status().quorum() && raft.barrier().handle((index, error) -> error == null).join();
  }

  private static void save(SyncNode node, OutputStream to) throws IOException {
    try {
      var unused = node.saveLocalReplica(to, key -> false);
    } catch (LogUnavailableException e) {
      throw new ClusterUnavailableException(String.valueOf(e.getMessage()));
    }
  }
}
