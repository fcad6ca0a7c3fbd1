package io.ssyncd.log.atomix.base;

import java.time.Duration;

/**
 * Advanced settings that supplement {@link io.ssyncd.log.LogConfig}. The defaults suit production;
 * tests use smaller values.
 *
 * @param segmentBytes the size of a log segment, at least {@link #MIN_SEGMENT_BYTES}; compaction
 *     deletes only complete segments
 * @param compactBytes the log size above which the log is compacted
 * @param proposalTimeout the timeout of a proposal or read barrier, including its time in the queue
 * @param sessionTimeout the idle time after which a member's Raft client session expires; each
 *     member appends five keep-alive entries to the log in this time
 * @param startTimeout the timeout for opening the log and the port
 * @param probeInterval how often members exchange status messages and clock samples; a changed
 *     status message is sent at once
 * @param minFreeBytes the free disk space below which a member stops or refuses to start; a warning
 *     is raised below twice this value
 */
public record AtomixTuning(
    int segmentBytes,
    long compactBytes,
    Duration proposalTimeout,
    Duration sessionTimeout,
    Duration startTimeout,
    Duration probeInterval,
    long minFreeBytes) {

  /** The minimum log segment size, which leaves space for several entries of the maximum size. */
  public static final int MIN_SEGMENT_BYTES = 1024 * 1024;

  /**
   * The default for the minimum free disk space, equal to five log segments of the default size.
   */
  public static final long DEFAULT_MIN_FREE_BYTES = 160L * 1024 * 1024;

  public AtomixTuning {
    if (segmentBytes < MIN_SEGMENT_BYTES) {
      throw new IllegalArgumentException(
          "the log segment size of "
              + segmentBytes
              + " bytes is below the minimum of "
              + MIN_SEGMENT_BYTES);
    }
  }

  /**
   * Returns the production settings. Multi-process tests can set the system properties {@code
   * ssyncd.log.segment-bytes} and {@code ssyncd.log.compact-bytes} to trigger compaction without
   * writing 256 MiB. The properties have no other use.
   */
  public static AtomixTuning defaults() {
    return new AtomixTuning(
        Integer.getInteger("ssyncd.log.segment-bytes", 32 * 1024 * 1024),
        Long.getLong("ssyncd.log.compact-bytes", 256L * 1024 * 1024),
        Duration.ofSeconds(5),
        Duration.ofMinutes(15),
        Duration.ofSeconds(60),
        Duration.ofMillis(500),
        DEFAULT_MIN_FREE_BYTES);
  }

  /** Returns a copy with a different minimum of free disk space. */
  public AtomixTuning withMinFreeBytes(long bytes) {
    return new AtomixTuning(
        segmentBytes,
        compactBytes,
        proposalTimeout,
        sessionTimeout,
        startTimeout,
        probeInterval,
        bytes);
  }
}
