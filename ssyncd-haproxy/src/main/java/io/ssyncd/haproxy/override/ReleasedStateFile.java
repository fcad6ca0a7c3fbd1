package io.ssyncd.haproxy.override;

import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Migrates the files in which releases 1.2.0 and 1.3.0 kept what they knew about HAProxy. Only the
 * changes that awaited a quorum still matter. The state file is {@code version u8 = 1 | pending
 * changes | ... | CRC-32C}. Not thread-safe.
 */
final class ReleasedStateFile {
  private static final int VERSION = 1;
  private static final List<String> NAMES = List.of("checkpoint0", "checkpoint1", "state");
  private static final Logger log = LoggerFactory.getLogger(ReleasedStateFile.class);

  private final Path directory;
  private final Kind kind;
  private boolean deleted;

  ReleasedStateFile(Path directory, Kind kind) {
    this.directory = directory;
    this.kind = kind;
  }

  List<Proposal> readPendingChanges() {
    Path file = path("state");
    try {
      byte[] bytes = Files.readAllBytes(file);
      int length = bytes.length - Integer.BYTES;
      if (length <= 0 || ByteBuffer.wrap(bytes).getInt(length) != Checksums.crc32c(bytes, length)) {
        throw new IOException("it is incomplete");
      }
      FieldReader from =
          new FieldReader("the state file", bytes, 0, length).requireVersion(VERSION);
      return from.readAll(
          () -> Proposal.decode(new Scope(kind, from.readUtf8()), from.readI64(), from));
    } catch (NoSuchFileException e) {
      return List.of();
    } catch (IOException | IllegalArgumentException e) {
      log.warn("{} is ignored, because it cannot be read: {}", file, e.toString());
      return List.of();
    }
  }

  /** Call when the leader has decided the pending changes. */
  void delete() {
    if (!deleted) {
      deleted = true;
      try {
        for (String name : NAMES) {
          Files.deleteIfExists(path(name));
        }
      } catch (IOException e) {
        log.warn("An obsolete file in {} cannot be deleted: {}", directory, e.toString());
      }
    }
  }

  private Path path(String name) {
    return directory.resolve(kind.word() + "." + name);
  }
}
