package io.ssyncd.data;

import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;

/** A whole generation on some member's disk, this one's or another's. Thread-safe. */
public interface Offer {
  /** Parents first. */
  List<Part> parts();

  /** How many parts may be sent at once. */
  default int streams() {
    return 1;
  }

  /** Writes the file system's own stream; returns only if that is complete. */
  void send(Request request, OutputStream to) throws IOException;

  /**
   * A ZFS dataset of the set, or its subvolume.
   *
   * @param path below the set: empty, or such as {@code /a/deep}
   * @param id of its snapshot of this generation
   * @param bases ids of the earlier ones that a difference can start at
   * @param properties that its copy is to have
   */
  record Part(String path, String id, List<String> bases, Map<String, String> properties) {
    /** Whether a copy that ends with this snapshot needs a difference at most. */
    public boolean follows(String snapshotId) {
      return id.equals(snapshotId) || bases.contains(snapshotId);
    }
  }

  /**
   * Asks for a stream.
   *
   * @param base one of {@link Part#bases}; empty for all of the part
   * @param token ZFS's own, for the rest of a stream that broke off; else empty
   */
  record Request(String path, String base, String token) {}
}
