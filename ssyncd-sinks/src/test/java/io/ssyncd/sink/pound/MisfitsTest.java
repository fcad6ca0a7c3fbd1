package io.ssyncd.sink.pound;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Mutation;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A standby whose Pound has two backends in each service. */
class MisfitsTest extends PoundFixture {
  private Misfits misfits;
  private Optional<String> sameDigest;

  @BeforeEach
  void connect() throws Exception {
    pound();
    PoundEndpoint endpoint = endpoint();
    live(endpoint);
    misfits = new Misfits(endpoint.link());
    sameDigest = endpoint.configurationDigest();
    misfits.learnLeadersDigest(sameDigest);
  }

  private Readiness check() {
    misfits.check(table);
    return misfits.readiness();
  }

  private void apply(Mutation mutation) {
    table.apply(mutation);
    misfits.changed(List.of(mutation));
  }

  @Test
  void reportsTheTrueReasonAtTheNextCheckAndEndsWithTheSession() {
    assertThat(check()).isEqualTo(Readiness.READY);
    HttpSession moved =
        new HttpSession(httpKey(0, 0, "secret"), 0, Bytes.utf8("10.9.9.9"), nowS.get() * 1000);
    apply(new Mutation.Put(moved));
    assertThat(check().reason()).contains("address-changed").doesNotContain("secret");
    assertThat(misfits.warning()).map(Warning::code).contains("sessions-refused");

    apply(new Mutation.Delete(moved.key()));
    assertThat(check()).isEqualTo(Readiness.READY);
    assertThat(misfits.warning()).isEmpty();
  }

  @Test
  void aBackendThatOnlyTheLeaderHasIsAProblemWithoutTraffic() {
    misfits.learnLeadersDigest(Optional.of("another"));
    table.put(session(0, 0, 2, "anna", 0));
    assertThat(check().reason()).contains("unknown-backend");

    misfits.learnLeadersDigest(sameDigest);
    assertThat(check()).as("removed on all members").isEqualTo(Readiness.READY);
    misfits.learnLeadersDigest(Optional.of("an unrelated later change"));
    assertThat(check()).isEqualTo(Readiness.READY);
  }

  /** The leader's file has been edited too, but its Pound has not been restarted. */
  @Test
  void aBackendThatTheLeaderStillUsesIsAProblemUntilThisMemberLeads() {
    assertThat(check()).isEqualTo(Readiness.READY);
    apply(new Mutation.Put(session(0, 0, 2, "anna", 0)));
    assertThat(check().reason()).contains("unknown-backend");

    misfits.learnLeadersDigest(Optional.empty());
    assertThat(misfits.readiness()).isEqualTo(Readiness.READY);
    assertThat(check()).isEqualTo(Readiness.READY);
  }
}
