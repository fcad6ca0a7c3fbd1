package io.ssyncd.files;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The status of a file set across its members.
 *
 * @param set the set's configuration on this host
 * @param current the live version, or null if there is none
 * @param versionBeingRolledOut the version that is being staged, checked or reloaded, or null if
 *     there is none
 * @param members the status of each member, ordered by name
 */
public record FileSetStatus(
    FileSet set,
    @Nullable FileSetVersion current,
    @Nullable FileSetVersion versionBeingRolledOut,
    List<MemberCopyStatus> members) {

  public FileSetStatus {
    members = List.copyOf(members);
  }

  /**
   * The state of one member's directory, as that member last reported it.
   *
   * @param version the member's installed version, or 0 for none
   * @param digest the digest of the directory at its last scan, or null if the member has reported
   *     none
   * @param inSync whether the directory matches the current version and the {@code reload} command
   *     has run
   * @param lastFullScanMs when all files were last read, in milliseconds since 1970, or 0 for never
   * @param mismatchReason why the directory does not match, or empty
   */
  public record MemberCopyStatus(
      String name,
      boolean reachable,
      long version,
      @Nullable Hash digest,
      boolean inSync,
      long lastFullScanMs,
      String mismatchReason) {
    public static MemberCopyStatus forMemberWithoutReport(String name, boolean reachable) {
      return new MemberCopyStatus(
          name,
          reachable,
          0,
          null,
          /* inSync= */ false,
          0,
          "the member has not reported the state of this file set");
    }
  }
}
