package io.ssyncd.cli.response;

import io.ssyncd.files.FileSetStatus;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** The response to {@code files status}. */
public record FilesStatusResponse(int version, List<FileSetStatusView> sets) {

  public static FilesStatusResponse of(List<FileSetStatus> sets) {
    return new FilesStatusResponse(1, sets.stream().map(FileSetStatusView::of).toList());
  }

  /**
   * The state of one file set on all members.
   *
   * @param equal whether there is a current version, and every member is reachable and matches it
   * @param coming the version that is being rolled out
   */
  public record FileSetStatusView(
      String name,
      String path,
      boolean equal,
      Optional<FileSetVersionView> current,
      Optional<FileSetVersionView> coming,
      List<MemberFileSetView> members) {

    static FileSetStatusView of(FileSetStatus set) {
      return new FileSetStatusView(
          set.set().name(),
          set.set().path().toString(),
          set.current() != null
              && set.members().stream().allMatch(member -> member.reachable() && member.inSync()),
          Optional.ofNullable(set.current()).map(FileSetVersionView::of),
          Optional.ofNullable(set.versionBeingRolledOut()).map(FileSetVersionView::of),
          set.members().stream().map(MemberFileSetView::of).toList());
    }
  }

  /**
   * The files of one file set on one member.
   *
   * @param equal whether the files match the current version
   * @param number the member's version, or 0 if it has none
   * @param readAt the time of the last full scan
   * @param text the member's problem with this file set, or an empty string
   */
  public record MemberFileSetView(
      String name,
      boolean reachable,
      boolean equal,
      long number,
      Optional<String> digest,
      Optional<String> readAt,
      String text) {

    static MemberFileSetView of(FileSetStatus.MemberCopyStatus member) {
      return new MemberFileSetView(
          member.name(),
          member.reachable(),
          member.inSync(),
          member.version(),
          Optional.ofNullable(member.digest()).map(Object::toString),
          Optional.of(member.lastFullScanMs())
              .filter(ms -> ms != 0)
              .map(ms -> Instant.ofEpochMilli(ms).toString()),
          member.mismatchReason());
    }
  }

  /**
   * A file set in {@code status}. The summary appears on the public status page, so it contains no
   * paths and no output of check programs.
   *
   * @param number the current version; empty if none has been published
   * @param coming the state of the version that is being rolled out
   * @param apart the members that are unreachable or have different files
   */
  public record FileSetSummary(
      String name,
      boolean equal,
      Optional<Long> number,
      Optional<String> at,
      Optional<String> author,
      Optional<String> coming,
      int members,
      List<String> apart) {

    public static FileSetSummary of(FileSetStatus status) {
      FileSetStatusView set = FileSetStatusView.of(status);
      return new FileSetSummary(
          set.name(),
          set.equal(),
          set.current().map(FileSetVersionView::number),
          set.current().map(FileSetVersionView::at),
          set.current().map(FileSetVersionView::author),
          set.coming().map(FileSetVersionView::state),
          set.members().size(),
          set.members().stream()
              .filter(member -> !member.reachable() || !member.equal())
              .map(MemberFileSetView::name)
              .toList());
    }
  }
}
