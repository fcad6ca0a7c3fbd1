package io.ssyncd.ctl.status;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/**
 * Writes the zip archive of {@code ssyncdctl support}. Only the file's owner can read the archive.
 */
final class SupportArchive implements AutoCloseable {
  private final ZipOutputStream out;
  private final Map<String, String> missing = new LinkedHashMap<>();

  interface TextSupplier {
    String get() throws IOException;
  }

  /**
   * @throws IOException if the file already exists or cannot be created
   */
  SupportArchive(Path file) throws IOException {
    out =
        new ZipOutputStream(
            Channels.newOutputStream(
                Files.newByteChannel(
                    file,
                    Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                    PosixFilePermissions.asFileAttribute(
                        PosixFilePermissions.fromString("rw-------")))),
            StandardCharsets.UTF_8);
  }

  /** Adds an entry. If the supplier fails, the entry contains the error message instead. */
  void add(String entryName, TextSupplier contentSupplier) throws IOException {
    String found;
    try {
      found = contentSupplier.get();
    } catch (IOException e) {
      found = String.valueOf(e.getMessage());
      missing.put(entryName, found);
    }
    out.putNextEntry(new ZipEntry(entryName));
    out.write(found.getBytes(StandardCharsets.UTF_8));
    out.closeEntry();
  }

  Map<String, String> collectionErrorsByArchiveEntry() {
    return missing;
  }

  @Override
  public void close() throws IOException {
    out.close();
  }
}
