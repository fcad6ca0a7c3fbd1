package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.log.io.DataEncoder;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * A request about file sets from one member to another.
 *
 * <p>The fields are encoded in the order of the record components. {@code kind} takes one byte,
 * {@code offsetOrVersion} takes 8 bytes, and each hash takes 32 bytes. A one-byte count precedes
 * {@code hashes}.
 *
 * @param offsetOrVersion a byte offset or a version number, depending on the kind
 * @param manifest the hash of the manifest that references the requested contents
 * @param hashes the hashes of the requested contents, or of the manifest itself
 */
record FileSetPeerRequest(
    FileSetRequestType kind, String set, long offsetOrVersion, Hash manifest, List<Hash> hashes) {
  /**
   * The maximum amount of file content in one response. Larger responses would delay Raft
   * heartbeats.
   */
  static final int CHUNK_BYTES = 64 * 1024;

  static final int MAX_BLOBS_PER_REQUEST = 255;

  private static final Hash NO_MANIFEST = Hash.of(new byte[0]);

  enum FileSetRequestType {
    /** Requests the {@link FileSetMemberState} of all of the member's file sets. */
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
     * Makes the member start a full scan, which reads all files again. The response is the member's
     * current time (i64). The requester knows that the scan has finished once {@link
     * FileSetMemberState#lastScanMs} reaches that time.
     */
    VERIFY,
    /**
     * Requests the complete contents of several small files in one round trip. The response
     * contains as many of the files as fit into {@link #CHUNK_BYTES}, in the requested order. Each
     * file is preceded by its length (u16).
     */
    WHOLE,
    /**
     * Asks a member to dismiss (stop reporting) its conflict copies, which are backups of
     * overwritten local edits. The response is the number of dismissed copies (i32).
     */
    DISMISS
  }

  static FileSetPeerRequest createFileSetStatesRequest() {
    return new FileSetPeerRequest(FileSetRequestType.STATES, "", 0, NO_MANIFEST, List.of());
  }

  static FileSetPeerRequest createBlobChunkRequest(
      String set, Hash manifest, Hash hash, long offset) {
    return new FileSetPeerRequest(FileSetRequestType.CHUNK, set, offset, manifest, List.of(hash));
  }

  static FileSetPeerRequest createServiceReloadRequest(String set, long version) {
    return new FileSetPeerRequest(FileSetRequestType.RELOAD, set, version, NO_MANIFEST, List.of());
  }

  static FileSetPeerRequest createRescanRequest(String set) {
    return new FileSetPeerRequest(FileSetRequestType.VERIFY, set, 0, NO_MANIFEST, List.of());
  }

  static FileSetPeerRequest createDismissConflictCopiesRequest(String set) {
    return new FileSetPeerRequest(FileSetRequestType.DISMISS, set, 0, NO_MANIFEST, List.of());
  }

  /**
   * Creates a request for the complete contents of several small files, which are identified by
   * their hashes. Hashes beyond the first {@link #MAX_BLOBS_PER_REQUEST} are ignored.
   */
  static FileSetPeerRequest createSmallBlobsRequest(String set, Hash manifest, List<Hash> hashes) {
    return new FileSetPeerRequest(
        FileSetRequestType.WHOLE,
        set,
        0,
        manifest,
        hashes.subList(0, Math.min(MAX_BLOBS_PER_REQUEST, hashes.size())));
  }

  Bytes encode() {
    return Bytes.of(DataEncoder.encode(this::write));
  }

  private void write(DataOutputStream out) throws IOException {
    out.writeByte(kind.ordinal());
    out.writeUTF(set);
    out.writeLong(offsetOrVersion);
    out.write(manifest.bytes().toArray());
    out.writeByte(hashes.size());
    for (Hash hash : hashes) {
      out.write(hash.bytes().toArray());
    }
  }

  static FileSetPeerRequest decode(byte[] encoded) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(encoded));
    int kind = in.readUnsignedByte();
    if (kind >= FileSetRequestType.values().length) {
      throw new IOException("this release does not support file set requests of type " + kind);
    }
    String set = in.readUTF();
    long number = in.readLong();
    Hash manifest = Hash.read(in);
    List<Hash> hashes = new ArrayList<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      hashes.add(Hash.read(in));
    }
    return new FileSetPeerRequest(FileSetRequestType.values()[kind], set, number, manifest, hashes);
  }
}
