package io.ssyncd.node.members;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import io.ssyncd.table.state.SessionTable;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Function;

/**
 * Prevents the leader from proposing log entries that another member cannot read. Thread-safe.
 *
 * <p>An entry format is allowed once every member has reported support for it, or if the replicated
 * state already uses it. The decision to allow a format is cached until a new leader takes over or
 * a snapshot is restored.
 */
public final class RollingUpgradeGate implements Proposer.EntryCompatibilityCheck {
  /**
   * Release 1.3.0 writes Pound sessions with stable service IDs only while all members report this
   * code. No log entry header carries it.
   */
  public static final int LABELS = 1;

  /** Likewise, release 1.3.0 gives the cluster an identity only if all members report this code. */
  private static final int IDENTITY = 126;

  /**
   * How long the result "some member does not support this format" is cached. Without the cache, a
   * bulk import would repeat the check for every session.
   */
  private static final Duration RECHECK_INTERVAL = Duration.ofMillis(200);

  private final MemberRuntime runtime;
  private final ClusterMemberView members;
  private final SessionTable table;
  private final SortedSet<Integer> supportedFormats;
  private final Map<Integer, CachedCompatibilityResult> cachedChecks = new HashMap<>();
  private long epoch = -1;

  /**
   * The cached answer to whether log entries of one format may be proposed. Discarded when a new
   * leader takes over or a snapshot is restored.
   */
  private record CachedCompatibilityResult(boolean proposalsAllowed, long checkedAtNanos) {}

  /**
   * @param services the codes of this member's cluster services, such as file sets and datasets
   */
  public RollingUpgradeGate(
      MemberRuntime runtime,
      ClusterMemberView members,
      SessionTable table,
      Collection<Integer> services) {
    this.runtime = runtime;
    this.members = members;
    this.table = table;
    SortedSet<Integer> formats = new TreeSet<>(services);
    formats.add(LABELS);
    formats.add(IDENTITY);
    formats.addAll(EntryCodec.RULES);
    for (Kind kind : Kind.values()) {
      if (!kind.isReadByAll()) {
        formats.add(kind.code());
      }
    }
    this.supportedFormats = Collections.unmodifiableSortedSet(formats);
  }

  public SortedSet<Integer> supportedFormats() {
    return supportedFormats;
  }

  /**
   * Returns whether records of this kind may be proposed. Every member must run a release that can
   * read them, unless the replicated state already uses this kind.
   */
  public boolean mayPropose(Kind kind) {
    return kind.isReadByAll() || mayProposeEntriesOfFormat(kind.code());
  }

  public synchronized boolean mayProposeEntriesOfFormat(int formatCode) {
    long now = table.epoch();
    if (now != epoch) {
      epoch = now;
      cachedChecks.clear();
    }
    long at = runtime.nanoTime();
    CachedCompatibilityResult before = cachedChecks.get(formatCode);
    if (before != null
        && (before.proposalsAllowed()
            || at - before.checkedAtNanos() < RECHECK_INTERVAL.toNanos())) {
      return before.proposalsAllowed();
    }
    boolean open =
        members.membersNotKnownToSupportLogFormat(formatCode).isEmpty()
            || table.forms().contains(formatCode);
    cachedChecks.put(formatCode, new CachedCompatibilityResult(open, at));
    return open;
  }

  /**
   * Checks that every member supports the formats that an entry uses.
   *
   * @throws LogUnavailableException if a member might halt because it cannot read the entry
   */
  @Override
  public void requireSupportedByAllMembers(byte[] entry) throws LogUnavailableException {
    for (int formatCode : EntryCodec.forms(entry)) {
      if (!mayProposeEntriesOfFormat(formatCode)) {
        String why =
            Kind.isCode(formatCode)
                ? Kind.ofCode(formatCode).word()
                    + " records cannot be replicated until every member supports them"
                : "This operation requires every member to run this release"
                    + (formatCode < EntryCodec.FIRST_SERVICE
                        ? ""
                        : ". For file sets and datasets, every ssyncd.conf also needs a files or"
                            + " data section");
        throw new LogUnavailableException(
            why
                + ". Waiting for: "
                + String.join(", ", members.membersNotKnownToSupportLogFormat(formatCode))
                + ".");
      }
    }
  }

  @Override
  public byte[] withNewFormats(byte[] entry) {
    Set<Integer> adopted = table.forms();
    byte[] extended = entry;
    for (int form : EntryCodec.RULES) {
      if (!adopted.contains(form) && members.membersNotKnownToSupportLogFormat(form).isEmpty()) {
        extended = EntryCodec.withForm(extended, form);
      }
    }
    return extended;
  }

  /**
   * Returns the members that block a new log entry format, for the status output:
   *
   * <ul>
   *   <li>A member that lacks a format is always listed.
   *   <li>A member that has sent no status message is listed only if this member leads and has
   *       tried to use the format.
   * </ul>
   *
   * <p>Services such as file sets report their own version mismatches, so their formats are not
   * checked here.
   */
  public List<String> membersBlockingUpgrade(boolean isLeader) {
    Function<Integer, List<String>> blockingMembers =
        formatCode ->
            !isLeader
                    || !isEntryFormatNeededByLeader(formatCode)
                    || mayProposeEntriesOfFormat(formatCode)
                ? members.membersLackingSupportForLogFormat(formatCode)
                : members.membersNotKnownToSupportLogFormat(formatCode);
    return supportedFormats.headSet(EntryCodec.FIRST_SERVICE).stream()
        .map(blockingMembers)
        .flatMap(List::stream)
        .distinct()
        .sorted()
        .toList();
  }

  private synchronized boolean isEntryFormatNeededByLeader(int formatCode) {
    return cachedChecks.containsKey(formatCode);
  }
}
