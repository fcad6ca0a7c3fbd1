package io.ssyncd.log.atomix.server;

import io.atomix.protocols.raft.cluster.RaftMember;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.roster.Membership;
import java.time.Duration;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Validates membership change requests on the leader. Runs on the Raft thread and changes no state.
 */
public final class MemberChangeValidator {
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");

  private final LogConfig config;
  private final Membership membership;
  private final RaftConfigurationReconciler reconfiguration;
  private final LastContactTracker lastContact;

  public MemberChangeValidator(
      LogConfig config,
      Membership membership,
      RaftConfigurationReconciler reconfiguration,
      LastContactTracker lastContact) {
    this.config = config;
    this.membership = membership;
    this.reconfiguration = reconfiguration;
    this.lastContact = lastContact;
  }

  /**
   * Returns the reason for rejecting a membership change, or null if the change may be proposed.
   *
   * @param force for a removal, skips the quorum check. For an address, marks the update by a
   *     member that has moved. That member may take an address that is still listed for another
   *     member, because members that swap addresses update their entries one at a time
   */
  public @Nullable MemberChangeResult findReasonToRejectChange(
      MemberListChange change, boolean force) {
    if (!reconfiguration.isLeaderWithUpToDateState() || membership.memberList().index() == 0) {
      return MemberChangeResult.notLeader(
          config.member()
              + " cannot change the membership, because it is not the leader or has only just been"
              + " elected");
    }
    if (change instanceof MemberListChange.AddOrUpdateMember put) {
      if (force) {
        MemberAddress known = membership.memberList().members().get(put.name());
        return known != null && known.witness() == put.address().witness()
            ? null
            : MemberChangeResult.ofInvalidChange(put.name() + " was removed from this cluster");
      }
      MemberChangeResult rejection = validateAddition(put.name(), put.address());
      return rejection != null ? rejection : rejectIfAnotherChangeIsPending(put.name());
    } else if (change instanceof MemberListChange.RemoveMember remove) {
      MemberChangeResult rejection = rejectIfAnotherChangeIsPending(remove.name());
      return rejection != null ? rejection : validateRemoval(remove.name(), force);
    }
    return MemberChangeResult.ofInvalidChange("a membership change must add or remove a member");
  }

  /**
   * Returns whether a committed membership change has also taken effect in the Raft configuration.
   */
  public boolean hasTakenEffectInRaftConfiguration(MemberListChange change) {
    Map<String, RaftMember> configured = reconfiguration.raftMembersByName();
    if (change instanceof MemberListChange.AddOrUpdateMember put) {
      return put.address().equals(membership.memberList().members().get(put.name()))
          && configured.containsKey(put.name());
    }
    return change instanceof MemberListChange.RemoveMember remove
        && !membership.memberList().contains(remove.name())
        && !configured.containsKey(remove.name());
  }

  /**
   * Returns a rejection if another member is still being added or removed, or otherwise null. Only
   * one change may be in progress (Ongaro's dissertation, section 4.1).
   */
  private @Nullable MemberChangeResult rejectIfAnotherChangeIsPending(String name) {
    MemberList memberList = membership.memberList();
    Map<String, RaftMember> configured = reconfiguration.raftMembersByName();
    TreeSet<String> all = new TreeSet<>(memberList.members().keySet());
    all.addAll(configured.keySet());
    all.remove(name);
    for (String other : all) {
      RaftMember member = configured.get(other);
      if (!memberList.contains(other)) {
        return MemberChangeResult.ofRetryableFailure(
            other + " is still being removed; retry when the removal is complete");
      }
      if (member == null || member.getType() != RaftMember.Type.ACTIVE) {
        return MemberChangeResult.ofRetryableFailure(
            other
                + " was added but does not vote yet; retry when it is running and has caught up, or"
                + " remove it");
      }
    }
    return null;
  }

  private @Nullable MemberChangeResult validateAddition(String name, MemberAddress address) {
    if (!NAME.matcher(name).matches()) {
      return MemberChangeResult.ofInvalidChange(
          name
              + " is not a valid member name; use up to 63 letters, digits, dots, hyphens and"
              + " underscores");
    }
    SortedMap<String, MemberAddress> members = membership.memberList().members();
    for (Map.Entry<String, MemberAddress> other : members.entrySet()) {
      if (!other.getKey().equals(name) && other.getValue().text().equals(address.text())) {
        return MemberChangeResult.ofInvalidChange(
            address.text() + " is already the address of " + other.getKey());
      }
    }
    MemberAddress known = members.get(name);
    if (known != null && known.witness() != address.witness()) {
      return MemberChangeResult.ofInvalidChange(
          name
              + (known.witness() ? " is already a witness" : " is already a full member")
              + "; to change its type, remove the member and add it again");
    }
    if (known == null && members.size() >= LogConfig.MAX_MEMBERS) {
      return MemberChangeResult.ofInvalidChange(
          "the cluster already has "
              + members.size()
              + " members, and at most "
              + LogConfig.MAX_MEMBERS
              + " are supported");
    }
    return null;
  }

  private @Nullable MemberChangeResult validateRemoval(String name, boolean force) {
    Map<String, RaftMember> configured = reconfiguration.raftMembersByName();
    MemberList memberList = membership.memberList();
    if (!memberList.contains(name) && !configured.containsKey(name)) {
      return MemberChangeResult.ofInvalidChange(
          name
              + " is not a member of this cluster; the members are "
              + memberList.members().keySet());
    }
    if (name.equals(config.member())) {
      return MemberChangeResult.notLeader(name + " is the leader");
    }
    SortedMap<String, MemberAddress> remainingVoters = new TreeMap<>(memberList.members());
    remainingVoters.remove(name);
    remainingVoters.keySet().removeIf(other -> !isVoter(configured.get(other)));
    if (remainingVoters.values().stream().allMatch(MemberAddress::witness)) {
      return MemberChangeResult.ofInvalidChange(
          name
              + " cannot be removed, because it is the last voter"
              + config.audience().choose(" that is not a witness", " that can lead"));
    }
    return force || !isVoter(configured.get(name))
        ? null
        : rejectIfRemovalWouldLoseQuorum(name, remainingVoters);
  }

  /**
   * Returns a rejection unless a majority of the remaining voters was recently in contact, so that
   * the cluster can still commit after the removal.
   */
  private @Nullable MemberChangeResult rejectIfRemovalWouldLoseQuorum(
      String memberToRemove, SortedMap<String, MemberAddress> remainingVoters) {
    Duration window = config.electionTimeout().multipliedBy(2);
    TreeSet<String> unreachable = new TreeSet<>(remainingVoters.keySet());
    unreachable.removeIf(
        other -> other.equals(config.member()) || lastContact.hadContactWithin(other, window));
    int needed = remainingVoters.size() / 2 + 1;
    int reachableCount = remainingVoters.size() - unreachable.size();
    return reachableCount >= needed
        ? null
        : MemberChangeResult.ofRetryableFailure(
            String.format(
                "removing %s would leave the cluster without a quorum: %d of the remaining members"
                    + " %s must be reachable, but only %d can be reached; first repair or remove"
                    + " the unreachable members %s, or %s",
                memberToRemove,
                needed,
                remainingVoters.keySet(),
                reachableCount,
                unreachable,
                config.audience().choose("use --force", "pass force = true")));
  }

  private static boolean isVoter(@Nullable RaftMember member) {
    return member != null && member.getType() == RaftMember.Type.ACTIVE;
  }
}
