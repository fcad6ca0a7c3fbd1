package io.ssyncd.files.tree;

import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * Specifies how local edits are treated while a file set version is installed. The plan is stored
 * on disk, so that crash recovery makes the same decisions. It has its own file, which an
 * installation's journal from release 1.0.0 lacks.
 *
 * @param backUpUneditedFiles whether even unedited files of the previously installed version are
 *     backed up before they are replaced
 */
record LocalEditBackupPlan(long version, OverwriteCause cause, boolean backUpUneditedFiles) {
  /**
   * Reads the plan for installing {@code version} from {@code file}. If the file is missing or
   * holds no plan for that version, returns a plan that moves all local edits to conflict copies.
   */
  static LocalEditBackupPlan read(Path file, long version) throws IOException {
    String stored;
    try {
      stored = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    } catch (NoSuchFileException e) {
      stored = "";
    }
    for (OverwriteCause cause : OverwriteCause.values()) {
      for (boolean preserveBase : new boolean[] {false, true}) {
        LocalEditBackupPlan plan = new LocalEditBackupPlan(version, cause, preserveBase);
        if (plan.encode().equals(stored)) {
          return plan;
        }
      }
    }
    return new LocalEditBackupPlan(
        version, OverwriteCause.INTERRUPTED, /* backUpUneditedFiles= */ false);
  }

  /**
   * Writes the plan to a file. Call this before writing the journal file in the same directory.
   * Writing the journal syncs the directory, which makes the plan file durable too.
   */
  void write(Path file) throws IOException {
    try (FileChannel to = OwnFiles.create(file)) {
      FileContentIo.writeFully(to, ByteBuffer.wrap(encode().getBytes(StandardCharsets.UTF_8)));
      to.force(true);
    }
  }

  private String encode() {
    return version + " " + cause.name() + " " + backUpUneditedFiles + "\n";
  }
}
