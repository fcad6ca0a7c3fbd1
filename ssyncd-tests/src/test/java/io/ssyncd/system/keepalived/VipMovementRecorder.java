package io.ssyncd.system.keepalived;

import io.ssyncd.testkit.TestClusterMember;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Records the moves of the VIP from the time this recorder is created. Moves are read from the
 * keepalived logs, so none is missed. Timings are sampled every 10 ms and are only logged.
 */
final class VipMovementRecorder implements AutoCloseable {
  private final VipCluster balancers;
  private final List<TestClusterMember> origin;
  private final Map<TestClusterMember, Integer> arrivalsBefore = new HashMap<>();
  private final ScheduledExecutorService sampler = Executors.newSingleThreadScheduledExecutor();
  private final long startNanos = System.nanoTime();
  private long sampledMs;
  private long unheldMs;
  private long movedMs = -1;

  VipMovementRecorder(VipCluster balancers) {
    this.balancers = balancers;
    this.origin = holders();
    balancers
        .cluster()
        .members()
        .forEach(each -> arrivalsBefore.put(each, countMasterTransitions(each)));
    var unused = sampler.scheduleWithFixedDelay(this::sample, 0, 10, TimeUnit.MILLISECONDS);
  }

  /** Returns a member's name for each time that it became MASTER. */
  List<String> newVipHolderNames() {
    List<String> names = new ArrayList<>();
    for (TestClusterMember member : balancers.cluster().members()) {
      for (int i = arrivalsBefore.get(member); i < countMasterTransitions(member); i++) {
        names.add(member.name());
      }
    }
    return names;
  }

  private int countMasterTransitions(TestClusterMember member) {
    return balancers.keepalived(member).readLog().split("Entering MASTER STATE", -1).length - 1;
  }

  private List<TestClusterMember> holders() {
    return balancers.vipHolders(balancers.cluster().members());
  }

  private synchronized void sample() {
    List<TestClusterMember> holders = holders();
    long nowMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
    unheldMs += holders.isEmpty() ? nowMs - sampledMs : 0;
    sampledMs = nowMs;
    if (movedMs < 0 && !origin.containsAll(holders)) {
      movedMs = nowMs;
    }
  }

  @Override
  public synchronized String toString() {
    sample();
    return "the VIP went to %s after %d ms and was on no balancer for %d ms"
        .formatted(newVipHolderNames(), movedMs, unheldMs);
  }

  @Override
  public void close() {
    sampler.shutdown();
  }
}
