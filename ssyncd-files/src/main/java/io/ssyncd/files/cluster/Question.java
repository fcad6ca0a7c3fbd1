package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;

/**
 * A request about file sets from one member to another. The wire format is: kind u8 | set | number
 * i64 | manifest[32] | n u8 | hash[32][n].
 *
 * @param number a byte offset or a version number, depending on the kind
 * @param manifest the hash of the manifest that references the requested contents
 * @param hashes the hashes of the requested contents, or of the manifest itself
 */
record Question(Kind kind, String set, long number, Hash manifest, List<Hash> hashes) {
  /**
   * The maximum amount of file content in one response. Larger responses would delay Raft
   * heartbeats.
   */
  static final int CHUNK_BYTES = 64 * 1024;

  /** The maximum number of file contents in one request. */
  static final int MOST_WHOLE = 255;

  private static final Hash NONE = Hash.of(new byte[0]);

  enum Kind {
    /** Requests the {@link MemberState} of all of the member's file sets. */
    STATES,
    /**
     * Requests one chunk of a file's content. Only the last chunk is shorter than {@link
     * #CHUNK_BYTES}.
     */
    CHUNK,
    /**
     * Makes the member reload its service for a version. The member reports the result in its file
     * set state.
     */
    RELOAD,
    /**
     * Makes the member read all files again. The response is the member's current time (i64); the
     * scan is done once {@link MemberState#readMs} has reached that time.
     */
    VERIFY,
    /**
     * Requests several small files in one round trip. The response contains as many of the first
     * requested contents as fit into {@link #CHUNK_BYTES}, each preceded by its length (u16).
     */
    WHOLE,
    /**
     * Dismisses the file set's conflict copies; the response is their number (i32). Release 1.0.0
     * reports no copies, so it never receives this request.
     */
    DISMISS
  }

  static Question states() {
    return new Question(Kind.STATES, "", 0, NONE, List.of());
  }

  static Question chunk(String set, Hash manifest, Hash hash, long offset) {
    return new Question(Kind.CHUNK, set, offset, manifest, List.of(hash));
  }

  static Question reload(String set, long version) {
    return new Question(Kind.RELOAD, set, version, NONE, List.of());
  }

  static Question verify(String set) {
    return new Question(Kind.VERIFY, set, 0, NONE, List.of());
  }

  static Question dismiss(String set) {
    return new Question(Kind.DISMISS, set, 0, NONE, List.of());
  }

  /** Creates a request for the complete contents of the first {@link #MOST_WHOLE} hashes. */
  static Question whole(String set, Hash manifest, List<Hash> hashes) {
    return new Question(
        Kind.WHOLE, set, 0, manifest, hashes.subList(0, Math.min(MOST_WHOLE, hashes.size())));
  }

  Bytes encode() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      out.writeByte(kind.ordinal());
      out.writeUTF(set);
      out.writeLong(number);
      out.write(manifest.bytes().toArray());
      out.writeByte(hashes.size());
      for (Hash hash : hashes) {
        out.write(hash.bytes().toArray());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e); // Writing to memory cannot fail.
    }
    return Bytes.of(bytes.toByteArray());
  }

  static Question decode(byte[] question) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(question));
    int kind = in.readUnsignedByte();
    if (kind >= Kind.values().length) {
      throw new IOException("this release does not support file set requests of type " + kind);
    }
    String set = in.readUTF();
    long number = in.readLong();
    Hash manifest = Step.hash(in);
    List<Hash> hashes = new ArrayList<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      hashes.add(Step.hash(in));
    }
    return new Question(Kind.values()[kind], set, number, manifest, hashes);
  }
}
