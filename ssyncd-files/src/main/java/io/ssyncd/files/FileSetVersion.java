package io.ssyncd.files;

import org.jspecify.annotations.Nullable;

/**
 * A version of a file set, as recorded in the Raft log.
 *
 * @param number the log index of its proposal
 * @param base the version on which it is based, or 0 for the first
 * @param manifest the hash of its encoded manifest
 * @param author the member that published it
 * @param note the author's comment, or empty
 * @param atMs the time of publication in milliseconds since 1970
 * @param why an explanation of its state, such as the reason for a rollback, or null
 */
public record FileSetVersion(
    long number,
    long base,
    Hash manifest,
    String author,
    String note,
    long atMs,
    RolloutState state,
    @Nullable String why) {

  public enum RolloutState {
    /** The members are fetching and checking the version. */
    STAGED,
    /** The members install the version and reload their services one at a time. */
    LIVE,
    /** The version has proven to work: all reachable members have reloaded their services. */
    PROVEN,
    /** A reload failed, and the members roll back to the previous version. */
    BACK,
    /** The version was discarded before it went live. */
    DROPPED
  }
}
