package io.ssyncd.node.vip;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.node.Strangers;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes a file that contains one number for keepalived. The file is replaced by an atomic rename,
 * so that a reader never sees partial content.
 */
final class SingleNumberFileWriter {
  private static final String PERMISSIONS = "rw-r--r--";
  private static final Logger log = LoggerFactory.getLogger(SingleNumberFileWriter.class);

  private SingleNumberFileWriter() {}

  /**
   * Replaces the file with one that contains {@code value}. If the path is a link, the link itself
   * is replaced, because another user may have created it to redirect the write.
   */
  static void replaceFileAtomically(Path file, long value) throws IOException {
    Path next = file.resolveSibling("." + file.getFileName() + ".next");
    Strangers.link(file)
        .ifPresent(why -> log.warn("{} is {}. Replacing it with a regular file.", file, why));
    byte[] content = (value + "\n").getBytes(StandardCharsets.US_ASCII);
    try {
      AtomicFile.replaceWithPermissions(file, next, content, PERMISSIONS);
    } catch (FileAlreadyExistsException e) {
      // A failed or interrupted write has left the temporary file behind.
      if (Files.isDirectory(next, LinkOption.NOFOLLOW_LINKS)) {
        throw e;
      }
      Files.deleteIfExists(next);
      AtomicFile.replaceWithPermissions(file, next, content, PERMISSIONS);
    }
  }
}
