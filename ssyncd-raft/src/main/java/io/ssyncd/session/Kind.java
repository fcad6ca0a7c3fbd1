package io.ssyncd.session;

import java.util.Arrays;
import java.util.Locale;

/**
 * What a session is kept in: a Pound farm or a kernel table. The code is its byte on the wire and
 * on disk. More are added: a {@code switch} over them needs a {@code default}.
 */
public enum Kind {
  /** HTTP sessions of a Pound farm; a scope is a farm. */
  HTTP(1),
  /** Entries of the kernel's xt_recent tables; a scope is a table. */
  RECENT(2),
  /** Elements of nftables maps with a timeout; a scope is a map. */
  NFT(3),
  /**
   * Records of the program that embeds the node: to the cluster they are bytes, see {@link
   * OpaqueRecord}.
   */
  CUSTOM(127);

  private final int code;

  Kind(int code) {
    this.code = code;
  }

  /** The byte that stands for this kind in log entries and snapshots; never reused for another. */
  public int code() {
    return code;
  }

  /**
   * Whether its records live in a process that proxies traffic, feed by feed: it has its own truth
   * while clients come to it, and may be unable to let go of a record.
   */
  public boolean isProxy() {
    return this == HTTP;
  }

  /**
   * Whether every release reads its records. The others are read by members that say so: none is
   * proposed before all do.
   */
  public boolean isReadByAll() {
    return this == HTTP || this == RECENT;
  }

  /**
   * Whether its source adds a backward step of the clock to the times of its records, so that they
   * never decrease.
   */
  public boolean hasMonotonicTimes() {
    return this == NFT;
  }

  /** The lower-case word that operators see and type: such as {@code http}. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Whether a kind has that code. */
  public static boolean isCode(int code) {
    return Arrays.stream(values()).anyMatch(kind -> kind.code == code);
  }

  /**
   * The kind behind a code.
   *
   * @throws IllegalArgumentException for a code that no kind has
   */
  public static Kind ofCode(int code) {
    for (Kind kind : values()) {
      if (kind.code == code) {
        return kind;
      }
    }
    throw new IllegalArgumentException("the record kind code " + code + " is unknown");
  }
}
