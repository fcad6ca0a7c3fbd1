package io.ssyncd.node.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.NodeStatus.ProbeStatus.State;
import io.ssyncd.node.probe.ProbeResult.Outcome;
import io.ssyncd.node.probe.ProbeRound.Attempt;
import io.ssyncd.node.probe.ProbeRound.Finding;
import io.ssyncd.node.probe.ProbeRound.Kind;
import io.ssyncd.node.probe.ProbeRound.Listener;
import io.ssyncd.node.probe.ProbeRound.Peer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProbeVerdictTest {

  /**
   * The member is a. A result such as {@code ba-} means that b failed on a; V is the VIP, and w is
   * a witness. A peer is followed by flags: * serves, L listens on the VIP, ! failed on the VIP.
   */
  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          one prober suffices                 | false | VIP_AND_OWN_ADDRESS | b*L cL | ba- ca+                 | PASSED
          closed port                         | false | VIP_AND_OWN_ADDRESS | b*L cL | ba- ca- ab+ cb+ cV+     | FAILED_ALONE
          backends down                       | false | VIP_AND_OWN_ADDRESS | b*L cL | ba- ca- ab- ac- cV-     | FAILED
          only a local request passes         | false | VIP_AND_OWN_ADDRESS | b*L    | ba- bb+ ab- aV-         | FAILED
          same fault as the holder            | false | VIP_AND_OWN_ADDRESS | b*L cL | ba- ab- aV- bc+         | FAILED_ALONE
          bound to the host                   | false | NOT_ON_VIP          | b*L    | ba+ aV+                 | FAILED_ALONE
          bound to the host, holder gone      | false | NOT_ON_VIP          | cL     | ca+ aV-                 | NOT_RUN
          other server beside a kernel farm   | false | NOT_ON_VIP          | b*     | ba+ aV+                 | NOT_RUN
          kernel farm on all addresses        | false | NONE                | b*     | ba+                     | PASSED
          broken kernel farm, two balancers   | false | NONE                | b*     | ba- bb- ab+ aV+         | FAILED_ALONE
          kernel farm on the VIP              | false | NONE                | b* c   | ba- ab- ac- aV+         | CANNOT_BE_PROBED
          firewall admits only the VIP        | false | VIP_AND_OWN_ADDRESS | b*L cL | ba- ab- ac+ aV+         | CANNOT_BE_PROBED
          proxy binds the VIP                 | false | VIP_ONLY            | b*L    | ba- ab+ bb+ aV+         | CANNOT_BE_PROBED
          proxy could not bind the VIP        | false | NONE                | b*L    | ba- ab- aV+             | FAILED_ALONE
          no prober                           | false | VIP_AND_OWN_ADDRESS | b*     | ba? ab+ aV+             | NOT_RUN
          witness on another network          | true  | VIP_AND_OWN_ADDRESS | b w    | bV? wV- wa- wb- ab+     | NOT_RUN
          witness as second opinion           | true  | VIP_AND_OWN_ADDRESS | bL w   | bV- wV+                 | PASSED
          the only prober is banned           | true  | VIP_AND_OWN_ADDRESS | bL w   | bV- ba- bb- wV- ab+     | FAILED
          holder is broken, two balancers     | true  | VIP_AND_OWN_ADDRESS | bL w   | bV- ba- bb+ wV- ab+     | FAILED_ALONE
          the VIP decides for the holder      | true  | VIP_ONLY            | bL     | bV+ ba-                 | PASSED
          holder fails only on the VIP        | true  | VIP_AND_OWN_ADDRESS | bL     | bV- ba+ ab+             | FAILED_ALONE_ON_VIP
          the standby failed there too        | true  | VIP_AND_OWN_ADDRESS | bL!    | bV- ba+ ab+             | FAILED
          holder is bound to the host         | true  | NOT_ON_VIP          | bL!    | bV- ba+ ab+             | FAILED_ALONE
          no VIP is configured                | true  | UNKNOWN             | b      | ba- ab+                 | FAILED_ALONE
          """)
  void interpretsOneRound(
      String name,
      boolean serving,
      Listener listener,
      String peers,
      String results,
      Kind expected) {
    List<Peer> others = new ArrayList<>();
    for (String peer : peers.split(" ", -1)) {
      others.add(
          new Peer(
              peer.substring(0, 1),
              peer.startsWith("w"),
              peer.contains("*"),
              peer.contains("L"),
              peer.contains("!")));
    }
    List<Attempt> attempts = new ArrayList<>();
    for (String result : results.split(" ", -1)) {
      attempts.add(
          attempt(
              result.charAt(0),
              result.charAt(1),
              Outcome.values()["+-?".indexOf(result.charAt(2))]));
    }
    assertThat(new ProbeRound("a", serving, listener, others, attempts).finding().kind())
        .as(name)
        .isEqualTo(expected);
  }

  private static Attempt attempt(char prober, char target, Outcome outcome) {
    return new Attempt(
        String.valueOf(prober),
        target == 'V' ? ProbeRunner.VIP : String.valueOf(target),
        new ProbeResult("shop", outcome, "cause", Duration.ZERO, null, 0));
  }

  /**
   * The rounds are P passed, A failed alone, V failed alone on the VIP, F failed, C cannot be
   * probed and N not run. S starts serving, s stops serving, and v reports that the VIP passed.
   */
  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a failure withdraws the claim          | PA                   | UNCHECKED
          three failures are tolerated           | PAAAPAAAP            | PASSING
          a standby keeps failing                | AAAA                 | NOT_READY
          a skipped round does not hide it       | AANAA                | NOT_READY
          old failures are forgotten             | AAANNNA              | UNCHECKED
          one skipped round changes nothing      | PN                   | PASSING
          a pass does not last without probers   | PNNN                 | UNCHECKED
          a fault survives the holder's crash    | PAAAASFFFFFFFFNNNN   | NOT_READY
          two passes are no recovery             | AAAAPPAPP            | NOT_READY
          three passes are                       | AAAAPPP              | PASSING
          a fix can make probing impossible      | AAAACCC              | UNCHECKED
          it fails everywhere                    | PFFFFFF              | FAILING
          health checks recover one by one       | PFFFFFFAAAAAAA       | FAILING
          but not for ever                       | PFFFFFFAAAAAAAA      | NOT_READY
          the holder gets more time              | SPAAAAA              | UNCHECKED
          the holder keeps failing               | SPAAAAAA             | NOT_READY
          it stays unready as a standby          | SPAAAAAAsAFF         | NOT_READY
          the holder never passed                | SAAAAAAAAAAAAAAA     | FAILING
          it passed as a standby                 | PSAAAAAA             | NOT_READY
          the VIP never passed                   | PSVVVVVVVVVVVVVVV    | FAILING
          the VIP passed before                  | PvSVVVVVV            | NOT_READY
          a handover restarts the count          | PAAASAAAAA           | UNCHECKED
          """)
  void judgesASeriesOfRounds(String name, String rounds, State expected) {
    assertThat(play(rounds).state()).as(name).isEqualTo(expected);
  }

  private static ProbeVerdict play(String rounds) {
    ProbeVerdict verdict = new ProbeVerdict();
    for (int i = 0; i < rounds.length(); i++) {
      char round = rounds.charAt(i);
      switch (round) {
        case 'S', 's' -> assertThat(verdict.setServing(round == 'S')).isEmpty();
        case 'v' -> verdict.onVipPassed();
        default -> verdict.update(new Finding(Kind.values()["PAVFCN".indexOf(round)], "cause"));
      }
    }
    return verdict;
  }

  @Test
  void passesOnAFaultThatNoStandbyProbeCanSee() {
    assertThat(play("PvSVVVVVV").setServing(false)).contains("cause");
    assertThat(play("PvSVVVVVVPPP").setServing(false)).isEmpty();
  }

  /**
   * Simulates 12 hours. One attempt in ten fails, and every minute all backends are down for up to
   * 20 s. Each proxy notices their return up to 4 s late.
   */
  @Test
  void lostPacketsAndBackendRestartsNeverMakeTheHolderUnready() {
    Random random = new Random(1);
    ProbeVerdict verdict = play("PvSP");
    List<Peer> peers = List.of(new Peer("b", false, false, true, false));
    for (int minute = 0; minute < 12 * 60; minute++) {
      int outage = random.nextInt(11);
      int holderBack = outage + random.nextInt(3);
      int standbyBack = outage + random.nextInt(3);
      for (int round = 0; round < 30; round++) {
        List<Attempt> attempts = new ArrayList<>();
        for (String pair : List.of("bV", "bV", "ba", "ba", "bb", "bb", "ab")) {
          boolean up = round >= (pair.endsWith("b") ? standbyBack : holderBack);
          Outcome outcome = up && random.nextInt(10) > 0 ? Outcome.PASSED : Outcome.FAILED;
          attempts.add(attempt(pair.charAt(0), pair.charAt(1), outcome));
        }
        verdict.update(
            new ProbeRound("a", true, Listener.VIP_AND_OWN_ADDRESS, peers, attempts).finding());
        assertThat(verdict.state() == State.NOT_READY).isFalse();
      }
    }
  }
}
