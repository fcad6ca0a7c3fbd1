package io.ssyncd.log.atomix.formation;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.cluster.RaftMember;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import io.ssyncd.log.atomix.roster.ClusterStateResponse.RaftConfiguration;
import io.ssyncd.log.atomix.roster.FormationVote;
import io.ssyncd.log.atomix.roster.MemberList;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** The member a lists only itself. */
class SoleFounderDecisionTest {
  private static final PeerState EMPTY = state(0);
  private static final PeerState GROWN = state(7, "a", "b", "c");

  private final SoleFounder founder = new SoleFounder();

  /** Returns the state of a member of a cluster, or of an empty member if there are no voters. */
  private static PeerState state(long id, String... voters) {
    Map<String, RaftMember.Type> types = new TreeMap<>();
    SortedMap<String, MemberAddress> members = new TreeMap<>();
    for (String name : voters) {
      types.put(name, RaftMember.Type.ACTIVE);
      members.put(name, new MemberAddress(name, 7777));
    }
    boolean joined = voters.length > 0;
    return new PeerState(
        1,
        joined ? new ClusterIdentity(id, Map.of("a", 2L), 0, 0) : null,
        FormationVote.NONE,
        0,
        LastLogPosition.EMPTY,
        new ClusterStateResponse(
            joined,
            1,
            joined ? new LastLogPosition(1, 9) : LastLogPosition.EMPTY,
            new RaftConfiguration(0, 0, 1, types),
            new MemberList(0, members)));
  }

  private JoinDecision decide(
      boolean listening, Set<String> callers, Map<String, PeerState> peers) {
    Map<String, PeerState> responses = new HashMap<>(peers);
    responses.put("a", EMPTY);
    return founder.review(
        JoinPolicy.decide("a", Set.of("a"), responses, false), responses, callers, listening);
  }

  @Test
  void formsAClusterOnlyAfterListening() {
    assertThat(decide(true, Set.of(), Map.of())).isEqualTo(new JoinDecision.Wait(null, null));
    assertThat(decide(false, Set.of(), Map.of())).isInstanceOf(JoinDecision.Form.class);
  }

  @Test
  void joinsItsFormerPeersWithoutListeningFurther() {
    assertThat(decide(true, Set.of("b"), Map.of("b", GROWN, "c", GROWN)))
        .isInstanceOf(JoinDecision.Join.class);
  }

  @Test
  void keepsWaitingForAFormerPeerThatNoLongerResponds() {
    assertThat(decide(true, Set.of("b"), Map.of("b", GROWN))).isInstanceOf(JoinDecision.Wait.class);
    assertThat(decide(false, Set.of("b"), Map.of()))
        .isInstanceOfSatisfying(
            JoinDecision.Wait.class, wait -> assertThat(wait.reason()).startsWith("b contacted"));
  }

  @Test
  void doesNotWaitForANewHostThatHasStopped() {
    assertThat(decide(true, Set.of("b"), Map.of("b", EMPTY))).isInstanceOf(JoinDecision.Wait.class);
    assertThat(decide(false, Set.of("b"), Map.of())).isInstanceOf(JoinDecision.Form.class);
  }

  @Test
  void onlyAMajorityOfAnotherClusterThatListsThisMemberStopsIt() {
    PeerState own = state(8, "a");
    PeerState without = state(7, "b", "c");
    assertThat(JoinPolicy.findRunningFormerCluster("a", Map.of("a", own, "b", GROWN, "c", GROWN)))
        .containsExactly("b", "c");
    assertThat(JoinPolicy.findRunningFormerCluster("a", Map.of("a", own, "b", GROWN))).isEmpty();
    assertThat(
            JoinPolicy.findRunningFormerCluster("a", Map.of("a", own, "b", without, "c", without)))
        .isEmpty();
    assertThat(
            JoinPolicy.findRunningFormerCluster(
                "a", Map.of("a", state(7, "a"), "b", GROWN, "c", GROWN)))
        .as("removed members of this member's own cluster")
        .isEmpty();
  }
}
