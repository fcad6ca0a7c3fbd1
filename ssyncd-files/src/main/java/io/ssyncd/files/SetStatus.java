package io.ssyncd.files;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How a set stands.
 *
 * @param set what this host's configuration says of it
 * @param current the version that is live; null if there was none
 * @param coming the one that is prepared, checked or reloaded; null if nothing is under way
 * @param members each of them, ordered by name
 */
public record SetStatus(
    FileSet set,
    @Nullable SetVersion current,
    @Nullable SetVersion coming,
    List<MemberTree> members) {

  public SetStatus {
    members = List.copyOf(members);
  }

  /**
   * The tree of one member, as it last told.
   *
   * @param version that is live there; 0 for none
   * @param digest of what is really there, by its last reading; null if it has told nothing
   * @param equal whether that is what the current version says, and its {@code reload} has run
   * @param readMs when all of its files were last read, in milliseconds since 1970; 0 for never
   * @param text what keeps it from being equal; empty for nothing
   */
  public record MemberTree(
      String name,
      boolean reachable,
      long version,
      @Nullable Hash digest,
      boolean equal,
      long readMs,
      String text) {
    /** Returns the status of a member that has not reported on this file set. */
    public static MemberTree unreported(String name, boolean reachable) {
      return new MemberTree(
          name,
          reachable,
          0,
          null,
          /* equal= */ false,
          0,
          "the member has not reported the state of this file set");
    }
  }
}
