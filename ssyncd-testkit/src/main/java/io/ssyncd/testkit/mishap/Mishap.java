package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.ExampleHaproxy;
import java.io.IOException;
import java.util.function.Consumer;

/**
 * One kind of fault or operator error that the fault injection test injects. Another fault or a
 * reboot may affect the same balancer between {@code apply} and {@code undo}, so both actions must
 * work in any state.
 *
 * @param lastsUntilUndone true if the cluster stays impaired until the fault is undone, and false
 *     if it recovers automatically. If true, the test mode {@code ci} waits for the members to
 *     detect the fault.
 */
record Mishap(String name, boolean lastsUntilUndone, FaultAction apply, FaultAction undo) {
  /** Injects a fault into the testbed, or undoes one. */
  interface FaultAction {
    void run(Target target) throws IOException, InterruptedException;
  }

  /**
   * The balancer on which a fault is injected, and the objects that the fault's actions need.
   *
   * @param peer the second balancer, for a fault that involves two. It is the leader, or the first
   *     standby if {@code balancer} is the leader.
   * @param reportNoteConsumer receives remarks for the test report, such as a refused command
   */
  record Target(
      MishapTestbed testbed,
      SimulatedBalancerHost balancer,
      SimulatedBalancerHost peer,
      Consumer<String> reportNoteConsumer) {
    BalancerDaemonController daemon() {
      return balancer.daemon();
    }

    Proxy pound() {
      return balancer.pound();
    }

    ExampleHaproxy haproxy() {
      return balancer.haproxy();
    }

    void runShell(String script) throws IOException, InterruptedException {
      balancer.runShell(script);
    }

    /** Sends a command to the daemon's control socket. A failure is only noted in the report. */
    void runControlCommand(String commandName, String argument) {
      daemon().tryRunControlCommand(commandName, argument).ifPresent(reportNoteConsumer);
    }
  }

  /** Creates a fault that lasts until it is undone. */
  static Mishap persistentFault(String name, FaultAction apply, FaultAction undo) {
    return new Mishap(name, true, apply, undo);
  }

  /** Creates a fault from which the cluster should recover automatically. */
  static Mishap selfHealingFault(String name, FaultAction apply) {
    return new Mishap(name, false, apply, target -> {});
  }
}
