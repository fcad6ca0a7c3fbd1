package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * An error with which the kernel rejected an nftables write. No part of that transaction was
 * applied.
 *
 * @param key the first element that the kernel rejected, or null if the error names no element
 */
public record Refusal(@Nullable Bytes key, Why why) {
  /**
   * The reason why the kernel rejected an nftables write, limited to the errors that callers need
   * to distinguish.
   */
  public enum Why {
    /** An element to delete does not exist ({@code ENOENT}). */
    GONE,
    /** An element with the same key already exists ({@code EEXIST}). */
    THERE,
    /**
     * The map is full ({@code ENFILE}). Expired elements still count until the kernel collects
     * them.
     */
    FULL,
    /** Any other error. */
    OTHER
  }
}
