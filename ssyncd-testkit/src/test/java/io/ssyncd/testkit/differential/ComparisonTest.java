package io.ssyncd.testkit.differential;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.differential.Comparison.Expectation;
import io.ssyncd.testkit.differential.Comparison.Fault;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ComparisonTest {
  private static final Expectation STAYS = Expectation.servedBy(3);
  private static final Response HOME = new Response(200, 3, 8080, "", "");
  private static final Response OTHER_SERVER = new Response(200, 4, 8080, "", "");
  private static final Response NO_ENTRY = new Response(200, Machines.SPARE, 8080, "", "");
  private static final Response LIMITED = new Response(429, 0, 0, "", "");

  private static Optional<Fault> judge(Expectation expected, Response plain, Response ssyncd) {
    return new Comparison(1, expected, plain, ssyncd).fault();
  }

  @Test
  void reportsAClientThatOnlySsyncdMoves() {
    assertThat(judge(STAYS, HOME, OTHER_SERVER)).contains(Fault.MOVED);
    assertThat(judge(STAYS, HOME, NO_ENTRY)).contains(Fault.MOVED);
  }

  @Test
  void reportsABlockedClientEvenIfPlainPeersMoveIt() {
    assertThat(judge(STAYS, NO_ENTRY, Response.none("reset"))).contains(Fault.BLOCKED);
    assertThat(judge(Expectation.SERVED, HOME, LIMITED)).contains(Fault.BLOCKED);
  }

  @Test
  void reportsAnotherBackendOrAnotherForwardedAddress() {
    assertThat(judge(STAYS, HOME, new Response(200, 3, 8081, "", ""))).contains(Fault.MISROUTED);
    assertThat(judge(STAYS, new Response(200, 3, 8080, "198.18.0.1", ""), HOME))
        .contains(Fault.MISROUTED);
  }

  @Test
  void reportsAClientThatOnlyPlainPeersStillDeny() {
    assertThat(judge(Expectation.DENIED, LIMITED, HOME)).contains(Fault.ADMITTED);
  }

  @Test
  void acceptsWhateverPlainPeersAlsoGetWrong() {
    assertThat(judge(STAYS, NO_ENTRY, OTHER_SERVER)).isEmpty();
    assertThat(judge(Expectation.DENIED, HOME, HOME)).isEmpty();
    assertThat(judge(Expectation.SERVED, LIMITED, LIMITED)).isEmpty();
  }

  @Test
  void acceptsThatSsyncdIsBetter() {
    assertThat(judge(STAYS, NO_ENTRY, HOME)).isEmpty();
    assertThat(judge(Expectation.DENIED, HOME, LIMITED)).isEmpty();
    assertThat(judge(Expectation.SERVED, LIMITED, HOME)).isEmpty();
  }
}
