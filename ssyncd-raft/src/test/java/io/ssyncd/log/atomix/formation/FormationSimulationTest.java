package io.ssyncd.log.atomix.formation;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.cluster.RaftMember;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import io.ssyncd.log.atomix.roster.FormationVote;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.session.RandomRecords;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Interleaves the members' requests one by one, with lost messages, crashes and wipes. */
class FormationSimulationTest {
  private static final int RUNS = Integer.getInteger("ssyncd.rounds", 300);

  private final SortedMap<String, Member> members = new TreeMap<>();

  /** The directories that were moved aside. They may return. */
  private final List<Member> wiped = new ArrayList<>();

  private Random random;

  private final class Member {
    final String name;
    final long directoryId = random.nextLong();
    FormationVote vote = FormationVote.NONE;
    ClusterIdentity identity;
    LastLogPosition target = LastLogPosition.EMPTY;
    long logLength;

    StateRequest request;
    FormationBallot ballot;
    List<String> recipients;
    List<String> unsent;
    Map<String, PeerState> responses;

    Member(String name) {
      this.name = name;
      restart();
    }

    void restart() {
      send(StateRequest.QUERY, members.keySet());
    }

    void send(StateRequest next, Collection<String> to) {
      request = next;
      recipients = List.copyOf(to);
      unsent = new ArrayList<>(to);
      responses = new TreeMap<>();
    }

    PeerState handle(StateRequest received) {
      Map<String, RaftMember.Type> voters = new TreeMap<>();
      if (identity == null) {
        StateRequest decoded = StateRequest.decode(received.encode());
        vote = vote.after(decoded.ballot(), decoded.proposal());
      } else {
        members.keySet().forEach(voter -> voters.put(voter, RaftMember.Type.ACTIVE));
      }
      ClusterStateResponse cluster =
          new ClusterStateResponse(
              logLength > 0,
              1,
              logLength == 0 ? LastLogPosition.EMPTY : new LastLogPosition(1, logLength),
              new ClusterStateResponse.RaftConfiguration(0, 0, 1, voters),
              new MemberList(0, new TreeMap<>()));
      return PeerState.decode(
          new PeerState(directoryId, identity, vote, 0, target, cluster).encode());
    }

    void step(double loss) {
      if (identity != null) {
        return;
      }
      if (unsent.isEmpty()) {
        finishPhase();
        return;
      }
      String to = unsent.remove(random.nextInt(unsent.size()));
      if (to.equals(name) || random.nextDouble() >= loss) {
        PeerState response = members.get(to).handle(request);
        if (to.equals(name) || random.nextDouble() >= loss) {
          responses.put(to, response);
        }
      }
    }

    void finishPhase() {
      if (!responses.containsKey(name)) {
        restart();
      } else if (request.ballot() == 0) {
        decide(JoinPolicy.decide(name, members.keySet(), responses, /* rejected= */ false));
      } else if (request.proposal() == null && ballot.acceptRequest(responses) != null) {
        send(ballot.acceptRequest(responses), recipients);
      } else if (request.proposal() != null
          && ballot.isChosen(responses)
          && vote.promised() == ballot.number()
          && JoinPolicy.isFounder(name, responses.get(name), request.proposal())) {
        identity = request.proposal();
      } else {
        restart();
      }
    }

    void decide(JoinDecision decision) {
      if (decision instanceof JoinDecision.Join join) {
        identity = join.identity();
        target = join.catchUpTarget();
      } else if (decision instanceof JoinDecision.Form form) {
        long number = FormationBallot.nextNumber(responses.values(), random);
        ballot = new FormationBallot(number, members.size(), random.nextLong(), 0, 0);
        send(ballot.prepareRequest(), form.founders());
      } else {
        restart();
      }
    }
  }

  private void createMembers(long seed) {
    random = new Random(seed);
    members.clear();
    wiped.clear();
    for (int i = 2 + random.nextInt(4); i > 0; i--) {
      members.put("n" + i, new Member("n" + i));
    }
  }

  private Member anyMember() {
    return List.copyOf(members.values()).get(random.nextInt(members.size()));
  }

  @Test
  @Tag("raft")
  void crashesAndLostMessagesNeverSplitTheFounders() {
    long first = RandomRecords.seedOfThisRun();
    for (long seed = first; seed < first + RUNS; seed++) {
      createMembers(seed);
      double loss = random.nextDouble() * 0.4;
      for (int step = 0; step < 300; step++) {
        Member member = anyMember();
        for (int burst = random.nextInt(12); burst >= 0; burst--) {
          member.step(loss);
        }
        if (random.nextInt(10) == 0) {
          anyMember().restart();
        }
      }
      for (int step = 0; step < 2000; step++) {
        List.copyOf(members.values()).get(step / 40 % members.size()).step(0);
      }
      assertThat(members.values().stream().map(member -> member.identity).distinct())
          .as("the identities with seed %d", seed)
          .singleElement()
          .isNotNull();
    }
  }

  @Test
  @Tag("raft")
  void noLeaderLacksACommittedEntryOfAnyDirectoryWithItsIdentity() {
    long first = RandomRecords.seedOfThisRun();
    long commits = 0;
    for (long seed = first; seed < first + RUNS; seed++) {
      createMembers(seed);
      for (int step = 0; step < 300; step++) {
        Member member = anyMember();
        // A whole round is atomic here, because a real one is far shorter than a wipe.
        member.restart();
        for (int burst = random.nextInt(25); burst >= 0; burst--) {
          member.step(0.2);
        }
        if (random.nextInt(12) == 0) {
          wiped.add(member);
          members.put(member.name, new Member(member.name));
        }
        commits += electAndCommit(anyMember(), seed) ? 1 : 0;
      }
    }
    assertThat(commits).isGreaterThan(RUNS);
  }

  /** Models Raft: a majority that may vote for the candidate copies its log and one more entry. */
  private boolean electAndCommit(Member candidate, long seed) {
    if (candidate.identity == null || candidate.logLength < candidate.target.index()) {
      return false;
    }
    for (Member member : members.values()) {
      if (member.identity != null
          && candidate.identity.replaces(member.identity, member.name, member.directoryId)) {
        member.identity = candidate.identity;
      }
    }
    List<Member> cluster = new ArrayList<>(members.values());
    cluster.removeIf(
        member ->
            member.identity == null || !candidate.identity.text().equals(member.identity.text()));
    List<Member> voters = new ArrayList<>(cluster);
    voters.removeIf(
        voter ->
            voter != candidate
                && (random.nextInt(3) == 0
                    || candidate.logLength < Math.max(voter.logLength, voter.target.index())));
    if (voters.size() <= members.size() / 2) {
      return false;
    }
    wiped.stream()
        .filter(
            old -> old.identity != null && old.identity.text().equals(candidate.identity.text()))
        .forEach(cluster::add);
    for (Member member : cluster) {
      assertThat(candidate.logLength)
          .as("the new leader's log with seed %d", seed)
          .isGreaterThanOrEqualTo(member.logLength);
    }
    long length = candidate.logLength + 1;
    voters.forEach(voter -> voter.logLength = length);
    return true;
  }
}
