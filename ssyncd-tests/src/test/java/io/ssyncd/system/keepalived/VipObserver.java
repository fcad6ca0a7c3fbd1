package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Checks that any balancer which holds the VIP already has the expected Pound sessions and
 * xt_recent entries. Used only by the test thread.
 */
public final class VipObserver {
  private final VipCluster balancers;
  private final Set<String> sessions = new HashSet<>();
  private final Set<String> entries = new HashSet<>();
  private final List<String> violations = new ArrayList<>();
  private int checkCount;

  VipObserver(VipCluster balancers) {
    this.balancers = balancers;
  }

  /** Adds sessions and xt_recent entries that every VIP holder must have from now on. */
  void expectRecords(Collection<String> moreSessions, Collection<String> moreEntries) {
    sessions.addAll(moreSessions);
    entries.addAll(moreEntries);
  }

  /**
   * Records a violation for each given member that holds the VIP, lacks expected records and does
   * not report being degraded.
   */
  void checkVipHolders(List<TestClusterMember> living) {
    for (TestClusterMember member : living) {
      if (balancers.holdsVip(member)) {
        checkCount++;
        // The leader deletes no records in this test, so a record that is missing now was also
        // missing when the VIP was seen.
        int missing = countMissing(sessions, member.pound(VipCluster.FARM).sessions());
        int missingEntries = countMissing(entries, balancers.recentAddresses(member));
        if ((missing > 0 || missingEntries > 0) && !reportsDegraded(member)) {
          violations.add(
              "%s holds the address without %d of %d sessions and %d of %d entries"
                  .formatted(
                      member.name(), missing, sessions.size(), missingEntries, entries.size()));
        }
      }
    }
  }

  private static int countMissing(Set<String> wanted, List<String> held) {
    Set<String> missing = new HashSet<>(wanted);
    held.forEach(missing::remove);
    return missing.size();
  }

  /**
   * Returns whether the track file reports the degraded state, in which a member may serve after
   * its promotion deadline or without a quorum.
   */
  private static boolean reportsDegraded(TestClusterMember member) {
    return readTrackFile(member) == 50;
  }

  /**
   * Returns the value in the member's keepalived track file, or 0 if the file is missing or
   * invalid.
   */
  public static int readTrackFile(TestClusterMember member) {
    Path file = member.keepalivedTrackFile();
    try {
      return Integer.parseInt(Files.readString(file).strip());
    } catch (IOException | NumberFormatException e) {
      return 0;
    }
  }

  /**
   * Asserts that a VIP holder was checked at least once, and that no VIP holder lacked expected
   * records.
   */
  void assertNoViolations() {
    assertThat(violations).as("of %d looks at a balancer with the address", checkCount).isEmpty();
    assertThat(checkCount).as("looks at a balancer with the address").isPositive();
  }
}
