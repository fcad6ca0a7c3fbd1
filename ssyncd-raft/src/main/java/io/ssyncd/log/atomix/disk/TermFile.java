package io.ssyncd.log.atomix.disk;

import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the current term in the file of Atomix's MetaStore. That file starts with the term (8
 * bytes) and a vote, and has no checksum. This class adds a checksummed copy of the term in the
 * same sector, and reads only the copy. It stores no vote, because {@link VoteLedger} does.
 *
 * <p>The copy can be damaged, and a file that was last written before 1.3.0 has no current one. The
 * member then returns to the last term in which it voted or acknowledged an entry. That is safe,
 * because it has helped neither to elect a leader nor to commit an entry in any later term.
 */
public final class TermFile {
  private static final Logger log = LoggerFactory.getLogger(TermFile.class);
  private static final int BYTES = 512;
  private static final int COPY_OFFSET = BYTES - 2 * Long.BYTES;

  private TermFile() {}

  /**
   * Rewrites the file unless it is intact. Call it before Atomix reads the file.
   *
   * @param minTerm the highest term in which this member voted or acknowledged an entry
   */
  static void verifyAndRepair(Path file, long minTerm) throws IOException {
    ByteBuffer stored = ByteBuffer.allocate(BYTES);
    if (Files.exists(file)) {
      try (InputStream in = Files.newInputStream(file)) {
        int unused = in.readNBytes(stored.array(), 0, BYTES);
      }
    }
    long copy = stored.getLong(COPY_OFFSET);
    boolean valid = stored.getLong(BYTES - Long.BYTES) == encode(copy).getLong(BYTES - Long.BYTES);
    long term = Math.max(minTerm, valid ? copy : 0);
    if (stored.getLong(0) != term) {
      log.warn(
          "{} has the Raft term {}, which no checksum confirms. This member continues safely in"
              + " term {}.",
          file,
          stored.getLong(0),
          term);
    }
    if (term == 0) {
      Files.deleteIfExists(file);
    } else if (!stored.equals(encode(term))) {
      try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
        write(out, term);
      }
    }
  }

  /** Stores the term with one flush. */
  public static void write(RandomAccessFile file, long term) throws IOException {
    file.seek(0);
    file.write(encode(term).array());
    file.getFD().sync();
  }

  private static ByteBuffer encode(long term) {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES).putLong(0, term).putLong(COPY_OFFSET, term);
    return bytes.putLong(
        BYTES - Long.BYTES,
        SegmentFile.markedChecksum(SegmentFile.checksum(bytes.slice(0, Long.BYTES))));
  }
}
