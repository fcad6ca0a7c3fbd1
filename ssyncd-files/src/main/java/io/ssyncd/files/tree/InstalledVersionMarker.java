package io.ssyncd.files.tree;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.log.file.AtomicFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records which version is installed, or is being installed, in a file set's directory.
 *
 * @param leftoverDirectories the directories that are not in the version, but remain because they
 *     contain ignored files
 */
record InstalledVersionMarker(long version, Set<String> leftoverDirectories, Manifest manifest) {
  private static final Logger log = LoggerFactory.getLogger(InstalledVersionMarker.class);

  static final InstalledVersionMarker NONE =
      new InstalledVersionMarker(0, Set.of(), Manifest.EMPTY);

  InstalledVersionMarker {
    if (!leftoverDirectories.isEmpty()) {
      leftoverDirectories = new TreeSet<>(leftoverDirectories);
      leftoverDirectories.removeAll(manifest.byPath().keySet());
    }
  }

  /** Reads a marker file. Returns an empty result if the file is damaged. */
  static Optional<InstalledVersionMarker> read(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes))) {
      long version = in.readLong();
      Set<String> abandoned = new TreeSet<>();
      for (int i = in.readInt(); i > 0; i--) {
        abandoned.add(in.readUTF());
      }
      Manifest manifest = ManifestCodec.decode(in.readAllBytes());
      return Optional.of(new InstalledVersionMarker(version, abandoned, manifest));
    } catch (IOException e) {
      log.warn(
          "The file set's version marker {} is damaged ({}). This member will install the current"
              + " version again.",
          file,
          e.toString());
      return Optional.empty();
    }
  }

  /** Writes the marker file atomically and durably. */
  void write(Path file, BeforeDiskWriteHook writeObserver) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      out.writeLong(version);
      out.writeInt(leftoverDirectories.size());
      for (String each : leftoverDirectories) {
        out.writeUTF(each);
      }
      out.write(ManifestCodec.encode(manifest));
    }
    Path next = file.resolveSibling(file.getFileName() + ".new");
    writeObserver.beforeWrite("write " + next.getFileName());
    AtomicFile.replace(
        file,
        next,
        bytes.toByteArray(),
        AtomicFile.FsyncMode.CONTENT,
        () -> writeObserver.beforeWrite("write " + file.getFileName()));
    NativeFiles.syncFileSystem(file);
  }
}
