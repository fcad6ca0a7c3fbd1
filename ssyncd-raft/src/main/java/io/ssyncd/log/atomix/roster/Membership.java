package io.ssyncd.log.atomix.roster;

import io.atomix.cluster.ClusterMembershipEventListener;
import io.atomix.cluster.ClusterMembershipService;
import io.atomix.cluster.Member;
import io.atomix.cluster.MemberId;
import io.atomix.utils.net.Address;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.peers.RaftPeerProber;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Provides Atomix with the committed member list, or with the configured list until one is
 * committed. Atomix's own membership protocols trust any process that connects, and drop
 * unresponsive members. Here each name has one address, and a member stays until it is explicitly
 * removed. Thread-safe.
 *
 * <p>This class sends Atomix no membership events. Reachability is detected from Raft traffic and
 * by {@link RaftPeerProber}.
 */
public final class Membership implements ClusterMembershipService {
  private static final Logger log = LoggerFactory.getLogger(Membership.class);

  private final LogConfig config;
  private final ChecksummedFile file;
  private final IdentityStore identities;
  private final List<Consumer<MemberList>> listeners = new CopyOnWriteArrayList<>();
  private volatile MemberList memberList;

  /**
   * Loads the stored member list, or uses the configured list if none is stored.
   *
   * @throws IllegalArgumentException if the stored list is malformed
   */
  public Membership(LogConfig config) {
    this.config = config;
    this.file = new ChecksummedFile(config.directory(), "members", MemberList.MAX_BYTES);
    byte[] stored = file.read();
    this.memberList = stored == null ? MemberList.fromConfig(config) : MemberList.decode(stored);
    this.identities = new IdentityStore(config.directory());
  }

  public IdentityStore identities() {
    return identities;
  }

  /** Changes to another member's identity, if that identity lists this directory as a founder. */
  public synchronized void adoptIfFounder(ClusterIdentity identity) {
    if (identity.replaces(identities.identity(), config.member(), identities.directoryId())) {
      adopt(identity);
    }
  }

  private synchronized void adoptUnlessPresent(ClusterIdentity committed) {
    if (identities.identity() == null) {
      adopt(committed);
    }
  }

  private void adopt(ClusterIdentity identity) {
    identities.setIdentity(identity);
    if (identity.generation() == 0) {
      log.info("The cluster now has the identity {}.", identity.text());
    } else {
      log.warn(
          "A majority of the members has lost its Raft log. The cluster continues from the logs of"
              + " {}, which may lack the latest writes. Its new identity is {}.",
          new TreeSet<>(identity.founders().keySet()),
          identity.text());
    }
  }

  /** Uses a list without storing it, because this member may yet join another cluster. */
  public synchronized void useUntilJoined(MemberList provisional) {
    if (!provisional.equals(memberList)) {
      memberList = provisional;
      listeners.forEach(listener -> listener.accept(provisional));
    }
  }

  /**
   * Replaces any earlier list with that of the cluster that this member joins.
   *
   * @param joined null if the cluster is new
   */
  public synchronized void onJoin(@Nullable MemberList joined) {
    if (joined == null || joined.index() == 0) {
      file.delete();
      useUntilJoined(MemberList.fromConfig(config));
    } else {
      file.write(joined.encode());
      useUntilJoined(joined);
    }
  }

  public MemberList memberList() {
    return memberList;
  }

  public boolean includesLocalMember() {
    return memberList.contains(config.member());
  }

  /**
   * Registers a listener for later changes of the member list. Committed changes are reported on
   * the state machine's thread.
   */
  public void addChangeListener(Consumer<MemberList> listener) {
    listeners.add(listener);
  }

  /** Applies a committed membership change. Called on the state machine's thread. */
  public void apply(long index, byte[] change) {
    MemberListChange decoded = MemberListChange.decode(change);
    if (decoded instanceof MemberListChange.AdoptIdentity adopt) {
      adoptUnlessPresent(adopt.identity());
    } else {
      replaceMemberListIfNewer(memberList.withChange(index, decoded));
    }
  }

  /**
   * Stores and uses a member list from the log or a snapshot. A list that is not newer than the
   * current one is ignored.
   */
  public synchronized void replaceMemberListIfNewer(MemberList newMemberList) {
    if (newMemberList.index() <= memberList.index()) {
      return;
    }
    boolean membersChanged = !newMemberList.members().equals(memberList.members());
    file.write(newMemberList.encode());
    memberList = newMemberList;
    if (membersChanged) {
      log.info(
          "The cluster members are now {} (since log entry {}).",
          newMemberList.members().keySet(),
          newMemberList.index());
    }
    listeners.forEach(listener -> listener.accept(newMemberList));
  }

  @Override
  public Member getLocalMember() {
    return toAtomixMember(config.member(), config.self());
  }

  @Override
  public Set<Member> getMembers() {
    Set<Member> members = new HashSet<>();
    memberList.members().forEach((name, address) -> members.add(toAtomixMember(name, address)));
    return members;
  }

  @Override
  public @Nullable Member getMember(MemberId id) {
    LogConfig.MemberAddress address = memberList.members().get(id.id());
    return address == null ? null : toAtomixMember(id.id(), address);
  }

  private static Member toAtomixMember(String name, LogConfig.MemberAddress address) {
    return Member.builder(MemberId.from(name))
        .withAddress(Address.from(address.host(), address.port()))
        .build();
  }

  @Override
  public void addListener(ClusterMembershipEventListener listener) {}

  @Override
  public void removeListener(ClusterMembershipEventListener listener) {}
}
