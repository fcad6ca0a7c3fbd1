package io.ssyncd.directories.replica;

import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.time.Duration;

/**
 * The requests that the members of a directory exchange. A request starts with its type (u8). All
 * numbers are big-endian, and paths are raw. A later release only adds types, or appends fields to
 * a request and its response.
 */
final class Protocol {
  /** Asks for the rows after a cursor, and waits for some; see {@link Feed}. */
  static final int POLL = 1;

  /** Asks for the contents of files, each by its sequence number and an offset. */
  static final int FETCH = 2;

  static final int LIST_KEPT = 3;
  static final int FETCH_KEPT = 4;
  static final int DISMISS = 5;
  static final int DIGEST_TREE = 6;
  static final int DESCRIBE_GROUPS = 7;
  static final int DESCRIBE_PATHS = 8;
  static final int DELETE_KEPT = 9;

  /** See {@link PrefixCheck}. Release 1.3.0 does not support it. */
  static final int COMPARE_PREFIX = 10;

  /** See {@link CopyChoice}. Release 1.3.0 does not support it. */
  static final int CHOOSE = 11;

  /** The error for an unknown type, which follows this text. All releases use the same words. */
  static final String UNSUPPORTED = "this release does not support directory requests of type ";

  /** The longest silence of a working peer, which may be waiting for its disk. */
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  // A file's contents are a sequence of chunks, each a positive length (i32) and that many bytes.
  // One of the following values ends the sequence.
  static final int COMPLETE = 0;

  /** The file has changed, and the sender has not published that yet. */
  static final int CHANGED = -1;

  /** The sender no longer has the row. If it has a newer one, its feed will offer that. */
  static final int WITHDRAWN = -2;

  /** The sender cannot read the file. The reason follows. */
  static final int FAILED = -3;

  interface Fields {
    void writeTo(DataOutputStream out) throws IOException;
  }

  private Protocol() {}

  static byte[] request(int type, Fields fields) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    bytes.write(type);
    fields.writeTo(new DataOutputStream(bytes));
    return bytes.toByteArray();
  }

  /** Returns whether a request has failed because the peer runs an earlier release. */
  static boolean isUnsupported(IOException failure) {
    return String.valueOf(failure.getMessage()).contains(UNSUPPORTED);
  }

  /** Writes a range of a file as chunks, and the value that ends them. */
  static void writeContents(
      ContentReader reader, Descriptor file, long from, long end, DataOutputStream out)
      throws IOException {
    boolean complete =
        reader.copy(
            file,
            from,
            end,
            (data, length) -> {
              out.writeInt(length);
              out.write(data, 0, length);
            });
    out.writeInt(complete ? COMPLETE : CHANGED);
  }

  /** Passes on the chunks of one file, and returns the value that ended them. */
  static int readContents(
      DataInputStream in, byte[] buffer, long maxBytes, ContentReader.ChunkConsumer to)
      throws IOException {
    long remaining = maxBytes;
    int length = in.readInt();
    for (; length > 0; length = in.readInt()) {
      if (length > Math.min(buffer.length, remaining)) {
        throw new IOException("the peer sent more than the size of the file");
      }
      in.readFully(buffer, 0, length);
      to.accept(buffer, length);
      remaining -= length;
    }
    return length;
  }
}
