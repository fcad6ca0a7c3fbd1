package io.ssyncd.cli.response;

import io.ssyncd.files.FileSetVersion;
import java.time.Instant;
import java.util.Locale;
import java.util.Optional;

/**
 * A version of a file set.
 *
 * @param base the number of the previous version, or 0 if there is none
 * @param note the operator's comment
 * @param why why this version was refused or rolled back
 */
public record FileSetVersionView(
    long number,
    long base,
    String author,
    String note,
    String at,
    String state,
    Optional<String> why) {

  public static FileSetVersionView of(FileSetVersion version) {
    return new FileSetVersionView(
        version.number(),
        version.base(),
        version.author(),
        version.note(),
        Instant.ofEpochMilli(version.atMs()).toString(),
        version.state().name().toLowerCase(Locale.ROOT),
        Optional.ofNullable(version.why()));
  }
}
