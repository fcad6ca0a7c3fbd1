package io.ssyncd.sink.pair;

import io.ssyncd.log.AddressRange;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;

/**
 * Settings for serving legacy backups (C++ ssyncd).
 *
 * @param listen a dedicated address and port to listen on
 * @param allow the address ranges from which backups may connect; never empty
 * @param maxWaiting the maximum number of queued changes per backup
 * @param patience how long a write may block before the backup is disconnected
 */
public record BackupListenerConfig(
    InetSocketAddress listen, List<AddressRange> allow, int maxWaiting, Duration patience) {
  /** The maximum number of legacy backups that may be connected at the same time. */
  public static final int MAX_BACKUPS = 8;

  private static final int MAX_WAITING = 1 << 18;
  private static final Duration DEFAULT_WRITE_TIMEOUT = Duration.ofSeconds(30);

  public BackupListenerConfig {
    allow = List.copyOf(allow);
    if (allow.isEmpty()) {
      throw new IllegalArgumentException(
          "the list of addresses allowed as legacy backups must not be empty");
    }
  }

  /** Creates settings with the default queue limit and write timeout. */
  public BackupListenerConfig(InetSocketAddress listen, List<AddressRange> allow) {
    this(listen, allow, MAX_WAITING, DEFAULT_WRITE_TIMEOUT);
  }

  /**
   * Returns a copy with the given queue limit and write timeout.
   *
   * @param waiting the maximum number of queued changes per backup
   * @param writeTimeout how long a write may block before the backup is disconnected
   */
  public BackupListenerConfig withBounds(int waiting, Duration writeTimeout) {
    return new BackupListenerConfig(listen, allow, waiting, writeTimeout);
  }
}
