package io.ssyncd.files.tree;

import io.ssyncd.files.Displaced.Cause;
import io.ssyncd.log.OwnFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * How a switch treats local content. It is stored beside the journal, so that recovery after a
 * crash decides the same way. The journal itself keeps the format that release 1.0.0 reads.
 *
 * @param preserveBase whether the outgoing version's files count as this member's edits
 */
record SwitchPlan(long version, Cause cause, boolean preserveBase) {
  /** Returns the stored plan of a version. Without one, all local edits are displaced. */
  static SwitchPlan read(Path file, long version) throws IOException {
    String stored;
    try {
      stored = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    } catch (NoSuchFileException e) {
      stored = "";
    }
    for (Cause cause : Cause.values()) {
      for (boolean preserveBase : new boolean[] {false, true}) {
        SwitchPlan plan = new SwitchPlan(version, cause, preserveBase);
        if (plan.encode().equals(stored)) {
          return plan;
        }
      }
    }
    return new SwitchPlan(version, Cause.INTERRUPTED, /* preserveBase= */ false);
  }

  /** Must precede the journal, whose sync also covers this file's name. */
  void write(Path file) throws IOException {
    try (FileChannel to = OwnFiles.create(file)) {
      Contents.write(to, ByteBuffer.wrap(encode().getBytes(StandardCharsets.UTF_8)));
      to.force(true);
    }
  }

  private String encode() {
    return version + " " + cause.name() + " " + preserveBase + "\n";
  }
}
