package io.ssyncd.session;

import java.util.Locale;

/**
 * The record kind, which says whether a record comes from Pound, HAProxy, xt_recent, nftables or an
 * embedding program. Later releases may add constants, so a {@code switch} needs a {@code default}.
 */
public enum Kind {
  /** Pound sticky sessions, grouped by farm. */
  HTTP(1),
  /** Entries of the kernel's xt_recent tables, grouped by table. */
  RECENT(2),
  /** Elements of nftables maps that have a timeout, grouped by map. */
  NFT(3),
  /**
   * Records of a program that embeds this library. The cluster treats them as bytes; see {@link
   * OpaqueRecord}.
   */
  CUSTOM(127),
  /** Entries of HAProxy's stick tables, grouped by table. */
  HAPROXY(4),
  /** Run-time changes to HAProxy's servers, grouped by backend. */
  HAPROXY_SERVER(5),
  /** Run-time changes to HAProxy's maps and ACLs, grouped by file. */
  HAPROXY_MAP(6),
  /** Run-time changes to HAProxy's certificates, without private keys, grouped by file. */
  HAPROXY_CERT(7);

  private static final Kind[] ALL = values();

  private final String word = name().toLowerCase(Locale.ROOT).replace('_', '-');
  private final int code;

  Kind(int code) {
    this.code = code;
  }

  /**
   * Returns the byte that encodes this kind in log entries and snapshots. A code is never reused.
   */
  public int code() {
    return code;
  }

  /**
   * Returns whether records of this kind are held by a proxy that works like Pound. This is false
   * for HAProxy; see {@link #isHeldByProcess}. Such a proxy differs from other stores in three
   * ways:
   *
   * <ul>
   *   <li>Each farm has its own proxy process.
   *   <li>While a proxy serves clients, its own sessions take precedence over the replicated ones.
   *   <li>ssyncd may be unable to delete a session from a proxy.
   * </ul>
   *
   * @hidden
   */
  public boolean isProxy() {
    return this == HTTP;
  }

  /**
   * Returns whether this kind has its own record encoding. The others use {@link OpaqueRecord}, and
   * are named in the header of each log entry that has them.
   *
   * @hidden
   */
  public boolean hasOwnEncoding() {
    return this == HTTP || this == RECENT;
  }

  /**
   * Returns whether an application process holds these records and pushes their changes, as Pound
   * and HAProxy do. Such a process loses its records when it restarts, also sees health checks on a
   * standby, and may use secrets as keys.
   *
   * @hidden
   */
  public boolean isHeldByProcess() {
    return this == HTTP || this == HAPROXY;
  }

  /**
   * Returns whether this kind's endpoints date their records by the wall clock. The clocks of the
   * others ignore its steps.
   *
   * @hidden
   */
  public boolean isDatedByWallClock() {
    return this == CUSTOM || isOverride();
  }

  /**
   * Returns whether a reload replaces the proxy's process, which inherits the records.
   *
   * @hidden
   */
  public boolean isInheritedAtReload() {
    return this == HAPROXY;
  }

  /**
   * Returns whether a full table of this kind evicts its least recently used records.
   *
   * @hidden
   */
  public boolean evictsWhenFull() {
    return this == HAPROXY;
  }

  /**
   * Returns whether the proxy of this kind can serve clients on all balancers at once.
   *
   * @hidden
   */
  public boolean supportsActiveActive() {
    return this == HAPROXY;
  }

  /**
   * Returns whether these records are overrides: differences from a proxy's configuration files
   * that an operator has made. Overrides never expire. The commands that delete or restore records
   * leave them alone unless the operator names their kind.
   *
   * @hidden
   */
  public boolean isOverride() {
    return this == HAPROXY_SERVER || this == HAPROXY_MAP || this == HAPROXY_CERT;
  }

  /**
   * Returns whether the keys and the values of all records of this kind are secrets.
   *
   * @hidden
   */
  public boolean hasSecretContents() {
    return this == HAPROXY_MAP;
  }

  /**
   * Returns whether standbys write each change as it commits, unless an interval is set.
   *
   * @hidden
   */
  public boolean isWrittenOnCommit() {
    return this == HAPROXY;
  }

  /**
   * Returns whether each value starts with a header, {@code n u16, header[n]}, that determines the
   * record's backend and lifetime. The cluster counts and expires such records by their header.
   *
   * @hidden
   */
  public boolean hasTargetHeader() {
    return this == HAPROXY;
  }

  /** Returns the lower-case name that operators see and type, such as {@code http}. */
  public String word() {
    return word;
  }

  /**
   * Returns whether {@code code} is the code of a known record kind.
   *
   * @hidden
   */
  public static boolean isCode(int code) {
    for (Kind kind : ALL) {
      if (kind.code == code) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns the record kind with the given code.
   *
   * @throws IllegalArgumentException if the code is unknown
   * @hidden
   */
  public static Kind ofCode(int code) {
    for (Kind kind : ALL) {
      if (kind.code == code) {
        return kind;
      }
    }
    throw new IllegalArgumentException("the record kind code " + code + " is unknown");
  }
}
