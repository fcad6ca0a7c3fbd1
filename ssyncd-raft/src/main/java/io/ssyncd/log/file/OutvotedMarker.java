package io.ssyncd.log.file;

import java.nio.file.Path;

/** Names the empty file that exists while a majority contradicts this member's digest. */
public final class OutvotedMarker {
  private OutvotedMarker() {}

  public static Path in(Path logDirectory) {
    return logDirectory.resolve("outvoted");
  }
}
