package io.ssyncd.source.pair;

import io.ssyncd.node.HostRecords;
import io.ssyncd.source.pound.FarmConfig;
import io.ssyncd.source.pound.Thinning;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;

/**
 * The options for importing records from a legacy master.
 *
 * @param jiffiesPerSecond the tick rate (HZ) of the master's kernel, which the protocol does not
 *     transmit
 * @param deleteHold how long to delay the deletion of a record that has not expired
 * @param thinning how far a session's last access must advance before it is replicated again
 * @param farms looks up the local pound.cfg of a farm
 * @param places converts pound.cfg positions to the labels (stable IDs) that replicated sessions
 *     use
 */
public record ImportOptions(
    int jiffiesPerSecond,
    Duration deleteHold,
    Thinning thinning,
    Function<String, Optional<FarmConfig>> farms,
    HostRecords places) {

  /** The tick rate of Debian's kernels, on which the legacy product runs. */
  public static final int USUAL_JIFFIES_PER_SECOND = 250;

  /** Returns the default options, which assume the tick rate of Debian's kernels. */
  public static ImportOptions of(Function<String, Optional<FarmConfig>> farms) {
    return new ImportOptions(
        USUAL_JIFFIES_PER_SECOND,
        Duration.ofSeconds(60),
        Thinning.DEFAULT,
        farms,
        HostRecords.NONE);
  }

  /** Returns a copy with the given kernel tick rate. */
  public ImportOptions withJiffiesPerSecond(int rate) {
    return new ImportOptions(rate, deleteHold, thinning, farms, places);
  }

  /** Returns a copy with the given delay before an unexpired record is deleted. */
  public ImportOptions withDeleteHold(Duration hold) {
    return new ImportOptions(jiffiesPerSecond, hold, thinning, farms, places);
  }

  /**
   * Returns a copy with the given throttling of last-access updates.
   *
   * @param wanted how far a session's last access must advance before it is replicated again
   */
  public ImportOptions withThinning(Thinning wanted) {
    return new ImportOptions(jiffiesPerSecond, deleteHold, wanted, farms, places);
  }

  /**
   * Returns a copy of these options that stores imported sessions under stable service IDs instead
   * of pound.cfg positions. The conversion starts once all members support stable IDs.
   *
   * @param known converts pound.cfg positions to stable IDs
   */
  public ImportOptions withPlaces(HostRecords known) {
    return new ImportOptions(jiffiesPerSecond, deleteHold, thinning, farms, known);
  }
}
