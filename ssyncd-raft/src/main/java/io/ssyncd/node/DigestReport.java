package io.ssyncd.node;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.session.Scope;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * A comparison of the checksums (digests) of the members' replicated state. Digests are comparable
 * only at the same log index, so each member computes its digest when it applies a special marker
 * entry in the Raft log.
 *
 * @param index the log index of the marker entry, or 0 if no member reported one
 * @param digest the most common digest at that index, or null without a marker entry
 * @param members the result for each member
 * @param scopes the results for each farm, table or map that the members reported
 */
public record DigestReport(
    long index, @Nullable String digest, List<Member> members, List<ScopeDigests> scopes) {

  /**
   * @hidden
   */
  public DigestReport {
    members = List.copyOf(members);
    scopes = List.copyOf(scopes);
  }

  /** The result of comparing one member's digest with the most common digest. */
  public enum Result {
    /** The member's digest equals the most common digest. */
    EQUAL,
    /** The member's digest differs from the most common digest. */
    DIFFERS,
    /** The member is reachable, but its latest digest is from a different log index. */
    BEHIND,
    /** The member is unreachable, so its digest cannot be compared. */
    UNREACHABLE,
    /**
     * The member reported no digest for this farm, table or map. Either the digest did not fit into
     * the member's status message, or the member has since loaded a snapshot.
     */
    UNKNOWN;

    /** Returns the lower-case name that is used in text and JSON output. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /**
   * The comparison result for one member's complete replicated state.
   *
   * @param name the member's name
   * @param result the comparison result
   * @param index the log index of the member's latest digest, or null if it reported none
   * @param digest that digest, or null if the member reported none
   */
  public record Member(String name, Result result, @Nullable Long index, @Nullable String digest) {
    /**
     * @hidden
     */
    public Member {}
  }

  /**
   * The comparison result for one farm, table or map on one member.
   *
   * @param member the member's name
   * @param result the comparison result
   * @param records the number of records, or null if not reported
   * @param digest the digest of those records, or null if not reported
   */
  public record ScopeDigest(
      String member, Result result, @Nullable Long records, @Nullable String digest) {
    /**
     * @hidden
     */
    public ScopeDigest {}
  }

  /**
   * The comparison results for one farm, table or map across the members.
   *
   * @param scope the farm, table or map
   * @param members one result for each compared member
   */
  public record ScopeDigests(Scope scope, List<ScopeDigest> members) {
    /**
     * @hidden
     */
    public ScopeDigests {
      members = List.copyOf(members);
    }
  }

  /** Returns whether any member's digest is known to differ from the most common digest. */
  public boolean differs() {
    return hasMemberWithResult(Result.DIFFERS);
  }

  /** Returns whether all members were compared and have the same digest. */
  public boolean equal() {
    return members.stream().allMatch(member -> member.result() == Result.EQUAL);
  }

  private boolean hasMemberWithResult(Result result) {
    return Lists.any(members, member -> member.result() == result);
  }
}
