package io.ssyncd.node.diff;

import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The differences between two members' replicated state at one log index.
 *
 * @param first the first member's name
 * @param second the second member's name
 * @param index the log index of the comparison
 * @param scopes all farms, tables and maps for which either member has records
 * @param records the differing records, up to the requested limit
 * @param more whether further records differ
 * @param rest descriptions of the differences that do not concern records, such as a farm whose
 *     replication is started on only one member
 */
public record TableDiff(
    String first,
    String second,
    long index,
    List<ScopeDiff> scopes,
    List<RecordDiff> records,
    boolean more,
    List<String> rest) {
  /**
   * @hidden
   */
  public TableDiff {
    scopes = List.copyOf(scopes);
    records = List.copyOf(records);
    rest = List.copyOf(rest);
  }

  /** Returns whether both members have identical state. */
  public boolean equal() {
    return rest.isEmpty() && scopes.stream().allMatch(ScopeDiff::equal);
  }

  /**
   * The comparison result for one farm, table or map.
   *
   * @param first the first member's record count
   * @param second the second member's record count
   * @param equal whether the digests match
   */
  public record ScopeDiff(Scope scope, long first, long second, boolean equal) {
    /**
     * @hidden
     */
    public ScopeDiff {}
  }

  /**
   * A record that differs between the two members.
   *
   * @param first the first member's version; null if absent
   * @param second the second member's version; null if absent
   */
  public record RecordDiff(
      Scope scope, @Nullable SessionRecord first, @Nullable SessionRecord second) {
    /**
     * @hidden
     */
    public RecordDiff {}
  }
}
