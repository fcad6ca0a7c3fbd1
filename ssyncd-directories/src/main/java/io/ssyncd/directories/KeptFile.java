package io.ssyncd.directories;

import java.time.Instant;

/**
 * A file that ssyncd removed from the tree and keeps below {@code .ssyncd}.
 *
 * @param member the member that keeps the file
 * @param id identifies the file in {@link Directories#restore}
 * @param path the former path, escaped by {@link RawPaths#display}
 * @param location where the file is on that member, relative to the shared directory
 */
public record KeptFile(
    String member,
    String id,
    String path,
    Reason reason,
    Instant keptAt,
    long size,
    Instant modified,
    String location) {

  /** Why a file was removed. The ordinals are stored and sent, so only append constants. */
  public enum Reason {
    /** The file lost a conflict. It never expires. */
    CONFLICT,
    DELETED,
    REPLACED,
    /** The file was renamed, and has not yet been put at its new path. */
    MOVED,
    /** The file lost a conflict, which an operator has dismissed. */
    DISMISSED
  }
}
