package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Warning;
import io.ssyncd.node.vip.KeepalivedAgreement.Member;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeepalivedAgreementTest {
  @ParameterizedTest
  @CsvSource({"100, 111, false", "100, 112, true", "0, 150, false", "100, 200, true"})
  void namesPrioritiesThatCanOutweighTheTrackValues(int low, int high, boolean named) {
    List<Member> members = new ArrayList<>();
    for (int priority : List.of(high, low)) {
      var report = new KeepalivedReport("same", null, /* running= */ true, null, priority);
      members.add(
          new Member(
              "lb" + members.size(),
              "host:7777",
              report,
              /* reachable= */ true,
              /* holdsVip= */ false,
              /* leads= */ false));
    }
    assertThat(new KeepalivedAgreement(members).warnings())
        .hasSize(named ? 1 : 0)
        .allMatch(each -> each.text().contains(high + " on lb0 and priority " + low + " on lb1"));
  }

  /**
   * @param cluster describes the members a, b and so on. A digit is the member's configuration, and
   *     "?" means that it reports none. L marks the leader, V a VIP holder and U an unreachable
   *     member.
   */
  @ParameterizedTest
  @CsvSource({
    "1LV 1 1, '', ''",
    "1LV 1 2, c, c",
    "1LV 1 2V, c, c",
    "2LV 1 1, '', a",
    "2L 1 1, a, a",
    "2V 1L 1, '', a",
    "1LV 2 3, bc, bc",
    "2 1LV ?, a, a",
    "2L 1V ?, a, a",
    "2V 1LV ?, a, a",
    "2VU 1L ?, a, ''",
    "1VU 2L 1, b, b",
    "?LV ? 2, '', ''",
  })
  void blamesTheMinorityButNeverUnseatsTheServingLeader(
      String cluster, String unready, String named) {
    List<Member> members = new ArrayList<>();
    for (String each : cluster.split(" ", -1)) {
      members.add(
          new Member(
              Character.toString('a' + members.size()),
              "host:7777",
              each.startsWith("?")
                  ? KeepalivedReport.NONE
                  : new KeepalivedReport(each.substring(0, 1), null, /* running= */ true),
              /* reachable= */ !each.contains("U"),
              /* holdsVip= */ each.contains("V"),
              /* leads= */ each.contains("L")));
    }
    KeepalivedAgreement agreement = new KeepalivedAgreement(members);
    for (Member member : members) {
      String name = member.name();
      assertThat(agreement.readinessOf(name).isProblem())
          .as(name)
          .isEqualTo(unready.contains(name));
      assertThat(
              agreement.warnings().stream()
                  .map(Warning::text)
                  .anyMatch(text -> text.startsWith("keepalived on " + name)))
          .as(name)
          .isEqualTo(named.contains(name));
    }
  }
}
