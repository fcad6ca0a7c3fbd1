package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ProposalArbiterTest {
  private static final Set<String> BALANCERS = Set.of("one", "two");

  private static OverrideRecord weight(String member, String value, long changedMs) {
    return new OverrideRecord(
        new Scope(Kind.HAPROXY_SERVER, "shop"),
        "a weight",
        member,
        changedMs,
        List.of(Occurrence.ofSetting(value, "")),
        List.of("1"),
        List.of(),
        List.of(),
        null);
  }

  private final ProposalArbiter arbiter = new ProposalArbiter();
  private SessionRecord definition;

  private Mutation decide(
      Proposal.Type type, OverrideRecord proposed, OverrideRecord held, long deletedAtMs) {
    TableView state =
        (TableView)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {TableView.class},
                (view, method, key) ->
                    method.getName().equals("get") ? definition : OptionalLong.of(deletedAtMs));
    return arbiter.decide(
        new Proposal(type, "two", proposed).toRecord(),
        held == null ? null : held.toRecord(),
        state,
        () -> BALANCERS,
        /* nowMs= */ 5000);
  }

  @Test
  void aDelayedChangeLosesToWhatHappenedSince() {
    assertThat(decide(Proposal.Type.CHANGE, weight("two", "3", 100), weight("one", "7", 101), 0))
        .isNull();
    assertThat(decide(Proposal.Type.DELETE, weight("two", "1", 100), weight("one", "7", 101), 0))
        .isNull();
    assertThat(decide(Proposal.Type.CHANGE, weight("two", "3", 100), null, 101)).isNull();
    assertThat(decide(Proposal.Type.CHANGE, weight("two", "3", 100), null, 99))
        .isInstanceOf(Mutation.Put.class);
  }

  private static OverrideRecord command(long id, long changedMs) {
    OverrideRecord plain = weight("one", "7", changedMs);
    return new OverrideRecord(
        plain.scope(),
        plain.key(),
        "one",
        changedMs,
        plain.occurrences(),
        plain.configured(),
        List.of(),
        List.of(),
        new OverrideRecord.Sent(id, "root", 0));
  }

  @Test
  void commandsApplyInTheOrderOfTheLogAndOnlyOnce() {
    assertThat(decide(Proposal.Type.COMMAND, command(3, 100), command(1, 101), 0))
        .isEqualTo(new Mutation.Put(command(3, 100).toRecord()));
    assertThat(decide(Proposal.Type.COMMAND, command(3, 100), null, 101)).isNotNull();
    assertThat(decide(Proposal.Type.COMMAND, command(3, 100), command(3, 100), 0)).isNull();
  }

  @Test
  void onlyTheLeadersReplicaVoidsAnOverride() {
    assertThat(decide(Proposal.Type.VOID, command(1, 100), command(1, 100), 0)).isNull();
    definition = command(5, 200).toRecord();
    assertThat(decide(Proposal.Type.VOID, command(1, 100), command(3, 100), 0)).isNull();
    assertThat(decide(Proposal.Type.VOID, command(1, 100), command(1, 100), 0))
        .isInstanceOf(Mutation.Delete.class);
  }

  @Test
  void aReportConcernsOnlyTheVersionThatItsSenderSaw() {
    OverrideRecord held = weight("one", "7", 100).withBalancers(List.of(), List.of("one"));
    assertThat(decide(Proposal.Type.SUPERSEDED, weight("one", "3", 50), held, 0)).isNull();
    assertThat(decide(Proposal.Type.APPLIES, held, null, 0)).isNull();
    assertThat(decide(Proposal.Type.SUPERSEDED, held, held, 0)).isInstanceOf(Mutation.Delete.class);
  }

  @Test
  void theStoredFormatIsFixed() {
    assertThat(weight("one", "7", 100).toRecord().value().hex())
        .isEqualTo(
            "01"
                + "000000086120776569676874"
                + "000000036f6e65"
                + "00000001"
                + "0000000137"
                + "00000000"
                + "00000000"
                + "00000000".repeat(5)
                + "7fffffffffffffff"
                + "000000010000000131"
                + "00000000"
                + "00000000");
  }
}
