package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.Hash;
import io.ssyncd.log.io.DataEncoder;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * A Raft log entry that changes a file set's versions in the {@link FileSetVersionTable}. Type 1
 * adds a version, and type 2 changes a version's rollout state. In the layout below, {@code after}
 * is the number of the preceding version, and {@code keep} is the number of versions to retain.
 * Strings are encoded by {@link DataOutputStream#writeUTF}.
 *
 * <pre>
 * entry:  format u8 = 1 | type u8 | file set name | the fields of the type
 * type 1: after i64 | manifest[32] | author | note | keep u8 | dry run u8
 * type 2: version i64 | state u8 (2 LIVE, 3 PROVEN, 4 BACK, 5 DROPPED) | reason
 * </pre>
 */
sealed interface FileSetLogEntry {
  int FORMAT = 1;

  /** The maximum length of a note or a reason, in characters. */
  int MAX_TEXT_LENGTH = 300;

  /** The maximum number of versions that a file set keeps. */
  int MAX_KEEP = 100;

  String fileSetName();

  static String truncate(String text) {
    return text.length() <= MAX_TEXT_LENGTH ? text : text.substring(0, MAX_TEXT_LENGTH - 3) + "...";
  }

  /**
   * A log entry that adds a new version of a file set. All members then fetch the version and run
   * the check command on it.
   *
   * @param precedingVersion the number of the newest version that the author knew; the entry is
   *     rejected if another version was added since
   * @param versionsToKeep how many versions the file set retains, according to the author's
   *     configuration
   */
  record StageVersion(
      String fileSetName,
      long precedingVersion,
      Hash manifest,
      String author,
      String note,
      int versionsToKeep,
      boolean dryRun)
      implements FileSetLogEntry {}

  /**
   * Moves an existing version to a new state.
   *
   * @param reason the reason to show to operators; may be empty
   */
  record SetRolloutState(
      String fileSetName, long version, FileSetVersion.RolloutState to, String reason)
      implements FileSetLogEntry {
    public SetRolloutState {
      reason = truncate(reason);
    }

    @Override
    public String toString() {
      String what =
          switch (to) {
            case LIVE -> "goes live";
            case PROVEN -> "was reloaded by all reachable members";
            case BACK -> "is rolled back";
            case DROPPED -> "is discarded";
            case STAGED -> "is staged";
          };
      return "file set "
          + fileSetName
          + ": version "
          + version
          + " "
          + what
          + (reason.isEmpty() ? "" : ": " + reason);
    }
  }

  default Bytes encode() {
    return Bytes.of(DataEncoder.encode(this::write));
  }

  private void write(DataOutputStream out) throws IOException {
    out.writeByte(FORMAT);
    if (this instanceof StageVersion stage) {
      out.writeByte(1);
      out.writeUTF(stage.fileSetName);
      out.writeLong(stage.precedingVersion);
      out.write(stage.manifest.bytes().toArray());
      out.writeUTF(stage.author);
      out.writeUTF(stage.note);
      out.writeByte(stage.versionsToKeep);
      out.writeBoolean(stage.dryRun);
    } else if (this instanceof SetRolloutState move) {
      out.writeByte(2);
      out.writeUTF(move.fileSetName);
      out.writeLong(move.version);
      out.writeByte(move.to.ordinal() + 1);
      out.writeUTF(move.reason);
    }
  }

  /**
   * Decodes a log entry.
   *
   * @throws IOException if the entry is malformed; every member then reaches the same result
   * @throws IllegalStateException if the entry has the format of a newer release, so that this
   *     member cannot continue
   */
  static FileSetLogEntry decode(byte[] entry) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(entry));
    int format = in.readUnsignedByte();
    if (format > FORMAT) {
      throw new IllegalStateException(
          "a file set log entry has format "
              + format
              + ", but this release reads only format "
              + FORMAT);
    }
    if (format < 1) {
      throw new IOException("a file set log entry has the invalid format " + format);
    }
    int type = in.readUnsignedByte();
    String set = in.readUTF();
    FileSetLogEntry step =
        switch (type) {
          case 1 ->
              new StageVersion(
                  set,
                  in.readLong(),
                  Hash.read(in),
                  in.readUTF(),
                  in.readUTF(),
                  in.readUnsignedByte(),
                  in.readBoolean());
          case 2 -> new SetRolloutState(set, in.readLong(), readState(in), in.readUTF());
          default -> throw new IOException("a file set log entry has the unknown type " + type);
        };
    if (in.available() > 0) {
      throw new IOException(
          "a file set log entry is corrupt: it has " + in.available() + " trailing bytes");
    }
    return step;
  }

  static FileSetVersion.RolloutState readState(DataInputStream in) throws IOException {
    int code = in.readUnsignedByte();
    if (code < 1 || code > FileSetVersion.RolloutState.values().length) {
      throw new IOException("a file set version has the unknown state code " + code);
    }
    return FileSetVersion.RolloutState.values()[code - 1];
  }
}
