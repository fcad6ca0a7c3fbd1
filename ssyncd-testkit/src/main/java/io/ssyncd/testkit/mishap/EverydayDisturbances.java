package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.time.Duration;

/**
 * Causes the disturbances that must move neither leadership nor the VIP. Each balancer loses 2% of
 * the packets that it receives. Every minute, one backend restarts and each HAProxy reloads.
 */
final class EverydayDisturbances {
  private static final Duration PERIOD = Duration.ofMinutes(1);
  private static final Duration BACKEND_DOWNTIME = Duration.ofSeconds(5);

  /** The bulk load needs the last backend, which therefore never restarts. */
  private static final int RESTARTING_BACKENDS = MishapFarms.BACKENDS.size() - 1;

  private final MishapTestbed testbed;
  private final long startNanos = System.nanoTime();
  private int restarts;
  private int reloads;
  private boolean backendIsDown;

  EverydayDisturbances(MishapTestbed testbed) throws IOException, InterruptedException {
    this.testbed = testbed;
    for (SimulatedBalancerHost balancer : testbed.balancers()) {
      balancer.runShell(
          """
          nft add table ip loss
          nft add chain ip loss received '{ type filter hook prerouting priority -400; }'
          nft add rule ip loss received iifname eth0 numgen random mod 100 '<' 2 drop
          """);
    }
  }

  /** Causes the disturbances that are due. Call about twice a second. */
  void tick() throws IOException, InterruptedException {
    Duration elapsed = ConditionPoller.elapsedSince(startNanos);
    Duration restartAt = PERIOD.multipliedBy(restarts).plus(PERIOD.dividedBy(4));
    if (!backendIsDown && elapsed.compareTo(restartAt) > 0) {
      runOnBackendHost(
          """
          nft add table ip restart
          nft add chain ip restart refuse '{ type filter hook input priority 0; }'
          nft add rule ip restart refuse ip daddr %s meta l4proto tcp reject with tcp reset
          """
              .formatted(MishapFarms.BACKENDS.get(restarts % RESTARTING_BACKENDS)));
      backendIsDown = true;
    } else if (backendIsDown && elapsed.compareTo(restartAt.plus(BACKEND_DOWNTIME)) > 0) {
      endBackendRestart();
    }
    if (elapsed.compareTo(PERIOD.multipliedBy(reloads).plus(PERIOD.dividedBy(2))) > 0) {
      for (SimulatedBalancerHost balancer : testbed.balancers()) {
        balancer.haproxy().reload();
      }
      reloads++;
    }
  }

  private void endBackendRestart() throws IOException, InterruptedException {
    runOnBackendHost("nft delete table ip restart");
    backendIsDown = false;
    restarts++;
  }

  private void runOnBackendHost(String script) throws IOException, InterruptedException {
    String unused = testbed.backendHost().run("sh", "-ec", script);
  }

  String summary() {
    return "2%% packet loss, %d backend restarts and %d reloads of each HAProxy"
        .formatted(restarts, reloads);
  }

  void end() throws IOException, InterruptedException {
    if (backendIsDown) {
      endBackendRestart();
    }
    for (SimulatedBalancerHost balancer : testbed.balancers()) {
      balancer.runShell("nft delete table ip loss");
    }
  }
}
