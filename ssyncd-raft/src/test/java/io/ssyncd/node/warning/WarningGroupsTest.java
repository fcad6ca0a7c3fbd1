package io.ssyncd.node.warning;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.Warning;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class WarningGroupsTest {
  private static final Warning STOPPED_HAPROXY =
      onLb1("haproxy-unreachable", "haproxy", "cannot connect (Connection refused)");

  /**
   * Creates a warning from a string of the form "code member subject". The string is also the
   * warning's text.
   */
  private static Warning warning(String text) {
    String[] words = text.split(" ", 3);
    return new Warning(words[0], text, Map.of("member", words[1], "subject", words[2]));
  }

  private static List<List<String>> groups(String... warnings) {
    return WarningGroups.groupByCause(
            List.of(warnings).stream().map(WarningGroupsTest::warning).toList())
        .stream()
        .map(group -> group.stream().map(Warning::text).toList())
        .toList();
  }

  @Test
  void groupsWriteFailureWithThePoundOutageThatCausedIt() {
    assertThat(
            groups(
                "promotion-late lb1 cluster",
                "sink-failed lb1 http shop",
                "pound-unreachable lb1 http shop",
                "sink-partial lb1 http blog"))
        .containsExactly(
            List.of(
                "pound-unreachable lb1 http shop",
                "promotion-late lb1 cluster",
                "sink-failed lb1 http shop"),
            List.of("sink-partial lb1 http blog"));
  }

  @Test
  void writeFailureIsNotGroupedWithUnrelatedWarning() {
    assertThat(groups("table-slow lb1 recent", "sink-failed lb1 recent")).hasSize(2);
  }

  @Test
  void notReadyWarningIsGroupedWithMissingTableWarning() {
    assertThat(groups("table-slow lb1 recent", "table-missing lb1 recent", "not-ready lb1 recent"))
        .containsExactly(
            List.of("table-slow lb1 recent"),
            List.of("table-missing lb1 recent", "not-ready lb1 recent"));
  }

  @Test
  void groupsWarningsAboutTheSameUnreachableMember() {
    assertThat(groups("not-ready lb2 nft", "member-unreachable lb2 cluster", "not-ready lb3 nft"))
        .containsExactly(
            List.of("member-unreachable lb2 cluster", "not-ready lb2 nft"),
            List.of("not-ready lb3 nft"));
  }

  /** The texts are excerpts from those of real daemons. */
  private static List<Warning> effectsOfStoppedHaproxy() {
    return List.of(
        onLb1("vip-refused", "vip", "lb1 cannot take the VIP."),
        onLb1("not-ready", "haproxy", "HAProxy is not reachable (haproxy-unreachable)."),
        onLb1("not-ready", "haproxy-map", "HAProxy's admin socket is not usable."),
        onLb1("not-ready", "probe shop", "nothing listens on the VIP's port."),
        onLb1("not-ready", "vip", "a check that it tracks has failed."),
        onLb1("sink-failed", "haproxy", "Records could not be restored on this host."),
        onLb1("promotion-late", "cluster", "This member is still restoring records."),
        onLb1("haproxy-overrides-unapplied", "haproxy-map", "(No such file or directory)"),
        onLb1("probe-failing", "probe secure", "Connection refused."),
        onLb1("not-kept-current", "", "(haproxy *: the initial sync is still in progress)."));
  }

  private static Warning onLb1(String code, String subject, String text) {
    return new Warning(code, text, Map.of("member", "lb1", "subject", subject));
  }

  /** Returns a warning as the other members show it. */
  private static Warning reported(Warning warning) {
    return ClusterWarning.NOT_READY.matches(warning)
        ? warning
        : WarningField.CAUSE.addToWarningIfAbsent(
            new Warning("member-fault", warning.text(), warning.fields()), warning.code());
  }

  @Test
  void stoppedHaproxyLeadsOneGroupOnEveryMember() {
    List<Warning> expected = new ArrayList<>(List.of(STOPPED_HAPROXY));
    expected.addAll(effectsOfStoppedHaproxy());
    List<Warning> causeLast = new ArrayList<>(expected);
    Collections.rotate(causeLast, -1);

    assertThat(WarningGroups.groupByCause(causeLast)).containsExactly(expected);
    assertThat(WarningGroups.groupByCause(Lists.map(causeLast, WarningGroupsTest::reported)))
        .containsExactly(Lists.map(expected, WarningGroupsTest::reported));
  }

  @Test
  void stoppedHaproxyHidesNoIndependentFault() {
    List<Warning> own = List.of(STOPPED_HAPROXY, onLb1("not-ready", "haproxy", ""));
    List<Warning> all = new ArrayList<>(own);
    all.addAll(
        List.of(
            onLb1("haproxy-table-full", "haproxy", ""),
            onLb1("not-ready", "haproxy-map", "HAProxy's admin socket is not usable."),
            onLb1("haproxy-overrides-unapplied", "haproxy-map", "(Permission denied)"),
            onLb1("not-ready", "probe shop", "responded with status 503."),
            onLb1("not-ready", "vip", "keepalived is not running."),
            onLb1("vip-refused", "vip", "lb1 cannot take the VIP."),
            onLb1("sink-failed", "http shop", "Connection refused"),
            onLb1("not-kept-current", "", "(haproxy *: the initial sync is slow; nft *: paused)."),
            warning("not-ready lb2 haproxy"),
            warning("sink-failed lb2 haproxy")));

    assertThat(WarningGroups.groupByCause(all)).contains(own);
    assertThat(WarningGroups.groupByCause(Lists.map(all, WarningGroupsTest::reported)))
        .contains(Lists.map(own, WarningGroupsTest::reported));
  }

  @Test
  void refusedHandshakeDoesNotExplainAClosedPort() {
    Warning handshake = onLb1("haproxy-unreachable", "haproxy", "HAProxy refused the handshake");
    Warning write = onLb1("sink-failed", "haproxy", "");
    Warning probe = onLb1("not-ready", "probe shop", "Connection refused.");

    assertThat(WarningGroups.groupByCause(List.of(write, handshake, probe)))
        .containsExactly(List.of(handshake, write), List.of(probe));
  }

  @Test
  void warningsWithDifferentAdviceAreNotGrouped() {
    WarningType deaf = PoundWarning.POUND_DEAF;
    List<Warning> warnings =
        List.of(
            deaf.createWarning("a", WarningField.PID.withValue(1)),
            deaf.createWarning("b", WarningField.PID.withValue(2)));

    assertThat(WarningGroups.groupByCause(warnings)).hasSize(2);
  }

  /**
   * Also shows that the cause relation between warnings has no cycle, which would overflow the
   * stack.
   */
  @Test
  void everyWarningAppearsInExactlyOneGroup() {
    long seed = 32;
    Random random = new Random(seed);
    List<Warning> all = new ArrayList<>();
    for (WarningType entry : WarningCatalogue.all()) {
      all.add(warning(entry.code() + " lb1 nft"));
    }
    for (int round = 0; round < 200; round++) {
      Collections.shuffle(all, random);
      List<Warning> some = all.subList(0, 1 + random.nextInt(all.size()));

      assertThat(WarningGroups.groupByCause(some).stream().flatMap(List::stream))
          .as("seed %d, round %d", seed, round)
          .containsExactlyInAnyOrderElementsOf(some);
    }
  }
}
