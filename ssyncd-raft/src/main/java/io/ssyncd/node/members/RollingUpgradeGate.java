package io.ssyncd.node.members;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.format.ProtocolLevel;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.session.Kind;
import io.ssyncd.table.state.SessionTable;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Keeps entries that another member cannot read out of the log, and raises the cluster's {@link
 * ProtocolLevel} once all members support a higher one. Thread-safe.
 *
 * <p>An entry's header lists its forms. Every member reads those of record kinds. The form of a
 * level or a service is allowed if the log has used it before, or if every member reports it. An
 * unreachable member counts as having the oldest level, because it may be stopped for a downgrade.
 */
public final class RollingUpgradeGate implements Proposer.EntryCompatibilityCheck {
  private static final int POUND_SERVICE_IDS = 1;
  private static final int CLUSTER_IDENTITY = 126;

  /** Release 1.3.0 takes a member for outdated if it lacks these codes or those of the kinds. */
  private static final List<Integer> PROOF_OF_UPGRADE =
      List.of(POUND_SERVICE_IDS, CLUSTER_IDENTITY, ProtocolLevel.formOf(ProtocolLevel.OLDEST_PEER));

  private final ClusterMemberView members;
  private final SessionTable table;
  private final SortedSet<Integer> supportedFormats;

  /**
   * @param services the codes of this member's configured services, such as file sets and datasets
   */
  public RollingUpgradeGate(
      ClusterMemberView members, SessionTable table, Collection<Integer> services) {
    this.members = members;
    this.table = table;
    SortedSet<Integer> formats = new TreeSet<>(services);
    formats.addAll(PROOF_OF_UPGRADE);
    for (Kind kind : Kind.values()) {
      if (!kind.hasOwnEncoding()) {
        formats.add(kind.code());
      }
    }
    this.supportedFormats = Collections.unmodifiableSortedSet(formats);
  }

  /** Returns the codes for this member's status message. */
  public SortedSet<Integer> supportedFormats() {
    return supportedFormats;
  }

  /** Returns the level that the cluster has adopted, as far as this member has applied the log. */
  public int clusterLevel() {
    return ProtocolLevel.ofCluster(table.forms());
  }

  /** Returns whether all members support a level above the cluster's. */
  public boolean canRaiseLevel() {
    int next = clusterLevel() + 1;
    return next <= ProtocolLevel.CURRENT && membersBelow(next).isEmpty();
  }

  /**
   * Returns the members that keep the cluster below this release's level, or that cannot follow it
   * at that level.
   */
  public List<String> membersBlockingUpgrade() {
    return clusterLevel() < ProtocolLevel.CURRENT
        ? membersBelow(ProtocolLevel.CURRENT)
        : members.otherMembersThat(
            each ->
                each.statusMessage() != null
                    && each.statusMessage().protocolLevel() < ProtocolLevel.CURRENT);
  }

  @Override
  public void requireSupportedByAllMembers(byte[] entry) throws LogUnavailableException {
    for (int form : EntryCodec.forms(entry)) {
      if (Kind.isCode(form) || table.forms().contains(form)) {
        continue;
      }
      boolean isService = form >= EntryCodec.FIRST_SERVICE;
      List<String> lacking =
          isService
              ? members.otherMembersThat(
                  each ->
                      each.statusMessage() == null
                          || !each.statusMessage().supportedFormats().contains(form))
              : membersBelow(ProtocolLevel.ofForm(form));
      if (!lacking.isEmpty()) {
        throw new LogUnavailableException(
            "This operation requires every member to run this release"
                + (isService
                    ? ". For file sets and datasets, every ssyncd.conf also needs a files or data"
                        + " section"
                    : "")
                + ". Waiting for: "
                + String.join(", ", lacking)
                + ".");
      }
    }
  }

  @Override
  public byte[] withNewFormats(byte[] entry) {
    Set<Integer> adopted = table.forms();
    byte[] extended = entry;
    for (int form : ProtocolLevel.FORMS) {
      if (!adopted.contains(form) && membersBelow(ProtocolLevel.ofForm(form)).isEmpty()) {
        extended = EntryCodec.withForm(extended, form);
      }
    }
    return extended;
  }

  private List<String> membersBelow(int level) {
    return members.otherMembersThat(each -> levelOf(each) < level);
  }

  private static int levelOf(ClusterMemberView.MemberInfo info) {
    MemberStatusMessage status = info.statusMessage();
    return status != null && info.member().reachable()
        ? status.protocolLevel()
        : ProtocolLevel.OLDEST_PEER;
  }
}
