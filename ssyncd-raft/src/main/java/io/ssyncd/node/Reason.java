package io.ssyncd.node;

import java.util.Locale;

/**
 * The reason why a record was not written to the proxy or the kernel. The names are part of the
 * output of {@code write -o json}. Later releases may add constants, so a {@code switch} needs a
 * {@code default}.
 */
public enum Reason {
  /**
   * The session belongs to a Pound listener that does not exist in this host's configuration of the
   * farm.
   */
  UNKNOWN_LISTENER,
  /**
   * The session belongs to a Pound service that does not exist on this host, or that has no sticky
   * sessions configured.
   */
  UNKNOWN_SERVICE,
  /** The session's backend does not exist in this host's configuration of the Pound service. */
  UNKNOWN_BACKEND,
  /**
   * The session's backend has a different address on this host. A session stores its backend's
   * address and that backend's position in the Pound service. On this host, the backend at that
   * position has another address.
   */
  ADDRESS_CHANGED,
  /**
   * The session's backend is disabled in Pound's configuration. The session is not written, because
   * Pound would then send the client to that backend even though it is disabled.
   */
  DISABLED_BACKEND,
  /** The session key is too long for a frame of Pound's sync protocol. */
  KEY_SIZE,
  /** The record is older than the TTL of its service or table, so skipping it loses nothing. */
  EXPIRED,
  /** The farm's configuration file is unknown, so the session cannot be validated. */
  NO_CONFIGURATION,
  /** The farm's configuration file changed after Pound had loaded it. */
  CONFIGURATION_NEWER_THAN_PROCESS,
  /** The kernel table does not exist, because no firewall rule refers to it. */
  TABLE_MISSING,
  /** The kernel table is full. */
  TABLE_FULL,
  /**
   * Several Pound services that listen on the session's port have the same name, so ssyncd cannot
   * tell which service the session belongs to.
   */
  AMBIGUOUS_SERVICE,
  /**
   * The session's Pound service was probably renamed. No service on the session's port has the name
   * that is stored in the session. However, a service with another name contains the session's
   * backend.
   */
  RENAMED_SERVICE,
  /** The local kernel table has a different key or value type than the replicated record. */
  TYPE_DIFFERS;

  /**
   * Returns whether the record was skipped because of a problem on this host, such as a full kernel
   * table. Returns false if a correctly configured host would skip the record too. That applies to
   * an expired record, an oversized key, a disabled backend, and a removed listener, service or
   * backend.
   */
  public boolean isFaultOfHost() {
    return switch (this) {
      case ADDRESS_CHANGED,
          NO_CONFIGURATION,
          CONFIGURATION_NEWER_THAN_PROCESS,
          TABLE_MISSING,
          TABLE_FULL,
          AMBIGUOUS_SERVICE,
          RENAMED_SERVICE,
          TYPE_DIFFERS ->
          true;
      case UNKNOWN_LISTENER,
          UNKNOWN_SERVICE,
          UNKNOWN_BACKEND,
          DISABLED_BACKEND,
          KEY_SIZE,
          EXPIRED ->
          false;
    };
  }

  /** Returns the name in lower case with hyphens, such as {@code table-full}. */
  public String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
