package io.ssyncd.node.internal;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.file.AtomicFile;
import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Identifies the cluster and member to which a data directory belongs.
 *
 * @param cluster the cluster's name
 * @param member the member's name
 */
public record Identity(String cluster, String member) {
  private static final int MAX_BYTES = 4096;
  private static final String CLUSTER = "cluster = ";
  private static final String MEMBER = "member = ";

  /**
   * Reads the identity file of a data directory.
   *
   * @return empty if the directory has no identity file yet
   * @throws LogRefusedException if the file's content is invalid
   * @throws IOException if the file cannot be read
   */
  public static Optional<Identity> read(Path directory) throws IOException, LogRefusedException {
    Path file = directory.resolve("identity");
    try {
      if (Files.size(file) > MAX_BYTES) {
        throw new LogRefusedException(
            file + " is not a valid ssyncd identity file, because it is too long.");
      }
      List<String> lines = Files.readAllLines(file, StandardCharsets.UTF_8);
      if (lines.size() != 2
          || !lines.get(0).startsWith(CLUSTER)
          || !lines.get(1).startsWith(MEMBER)) {
        throw new LogRefusedException(
            file + " is not a valid ssyncd identity file. It contains: " + lines);
      }
      return Optional.of(
          new Identity(
              lines.get(0).substring(CLUSTER.length()), lines.get(1).substring(MEMBER.length())));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (CharacterCodingException e) {
      throw new LogRefusedException(file + " is damaged: it is not valid UTF-8.", e);
    }
  }

  /**
   * Atomically replaces the file {@code identity} in the given data directory with this cluster
   * name and member name, and syncs it to disk.
   */
  public void write(Path directory) throws IOException {
    String text = CLUSTER + cluster + "\n" + MEMBER + member + "\n";
    AtomicFile.replace(
        directory.resolve("identity"),
        directory.resolve("identity.next"),
        text.getBytes(StandardCharsets.UTF_8),
        AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY);
  }

  /** Formats the identity on one line, as {@code cluster = CLUSTER, member = MEMBER}. */
  public String text() {
    return CLUSTER + cluster + ", " + MEMBER + member;
  }
}
