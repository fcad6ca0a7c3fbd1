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
 * What members ask each other of their sets: kind u8 | set | number i64 | manifest[32] | n u8 |
 * hash[32][n].
 *
 * @param number an offset, or a version
 * @param manifest that names the contents
 * @param hashes of the contents, or of the manifest itself
 */
record Question(Kind kind, String set, long number, Hash manifest, List<Hash> hashes) {
  /** The most that an answer has of some contents: larger ones would hold heartbeats up. */
  static final int CHUNK_BYTES = 64 * 1024;

  /** The most contents that are asked for at once. */
  static final int MOST_WHOLE = 255;

  private static final Hash NONE = Hash.of(new byte[0]);

  enum Kind {
    /** How all sets stand there: {@link MemberState}. */
    STATES,
    /** A piece of some contents, shorter than {@link #CHUNK_BYTES} at their end alone. */
    CHUNK,
    /** Has a version's service reload; what came of it is among the states. */
    RELOAD,
    /**
     * Has all files read again, and answers that member's time, i64: its {@link MemberState#readMs}
     * is no less when it is done.
     */
    VERIFY,
    /**
     * Some contents, whole, for ten thousand small files would wait ten thousand times: of the
     * first of those asked for, as many as fit into {@link #CHUNK_BYTES}, each after its length
     * u16.
     */
    WHOLE,
    /**
     * Dismisses the set's preserved copies, and returns their number, i32. Release 1.0.0 reports no
     * copies, so it is never sent this.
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

  /** Of any number of contents; it is for the first of them. */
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
      throw new UncheckedIOException(e); // memory does not fail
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
