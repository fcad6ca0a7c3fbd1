package io.ssyncd.files;

import org.jspecify.annotations.Nullable;

/**
 * A version of a set, as the log knows it.
 *
 * @param number log index of its proposal
 * @param base the version that it was made from; 0 for the first
 * @param manifest hash of its manifest's bytes
 * @param author the member that published it
 * @param note what its author said of it; empty for nothing
 * @param atMs when, in milliseconds since 1970
 * @param why what became of it, in words; null if nothing is to be said
 */
public record SetVersion(
    long number,
    long base,
    Hash manifest,
    String author,
    String note,
    long atMs,
    State state,
    @Nullable String why) {

  /** How far it is. */
  public enum State {
    /** Members prepare and check it. */
    STAGED,
    /** Members hold it, and reload in turn. */
    LIVE,
    /** All members in reach have reloaded. */
    PROVEN,
    /** A reload failed, and members go back to the one before. */
    BACK,
    /** It never went live. */
    DROPPED
  }
}
