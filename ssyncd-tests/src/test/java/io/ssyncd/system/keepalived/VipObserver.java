package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.DaemonMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Looks, each time that the address is on a balancer, what that balancer's Pound and kernel hold at
 * that moment. Used by the thread of the test.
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

  /** From now on these have to be wherever the address is. */
  void expect(Collection<String> moreSessions, Collection<String> moreEntries) {
    sessions.addAll(moreSessions);
    entries.addAll(moreEntries);
  }

  /** Looks at balancers that live. */
  void checkVipHolders(List<DaemonMember> living) {
    for (DaemonMember member : living) {
      if (balancers.holdsVip(member)) {
        checkCount++;
        // What is missing now was missing when the address was seen: a leader deletes nothing here.
        int missing = missing(sessions, member.pound(VipCluster.FARM).sessions());
        int missingEntries = missing(entries, balancers.entries(member));
        if ((missing > 0 || missingEntries > 0) && !reportsDegraded(member)) {
          violations.add(
              "%s holds the address without %d of %d sessions and %d of %d entries"
                  .formatted(
                      member.name(), missing, sessions.size(), missingEntries, entries.size()));
        }
      }
    }
  }

  private static int missing(Set<String> wanted, List<String> held) {
    Set<String> missing = new HashSet<>(wanted);
    held.forEach(missing::remove);
    return missing.size();
  }

  /** Degraded: after its deadline, or without a majority, a node may serve, and says it. */
  private static boolean reportsDegraded(DaemonMember member) {
    return readTrackFile(member) == 50;
  }

  /** What a track file says, as keepalived reads it. */
  public static int readTrackFile(DaemonMember member) {
    Path file = member.trackFile();
    try {
      return Integer.parseInt(Files.readString(file).strip());
    } catch (IOException | NumberFormatException e) {
      return 0;
    }
  }

  /** Fails if the address was ever on a balancer that was not done. */
  void check() {
    assertThat(violations).as("of %d looks at a balancer with the address", checkCount).isEmpty();
    assertThat(checkCount).as("looks at a balancer with the address").isPositive();
  }
}
