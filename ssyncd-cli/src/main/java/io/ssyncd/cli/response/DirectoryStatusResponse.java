package io.ssyncd.cli.response;

import io.ssyncd.cli.response.ResponseJson.Inline;
import io.ssyncd.directories.DirectoryStatus;
import java.util.List;
import java.util.Locale;

/** The response to {@code directories status}. */
public record DirectoryStatusResponse(int version, List<DirectoryView> sets) {

  public static DirectoryStatusResponse of(List<DirectoryStatus> all, boolean withFileNames) {
    return new DirectoryStatusResponse(
        1, all.stream().map(each -> DirectoryView.of(each, withFileNames)).toList());
  }

  /** The summary appears on the public status page, so it contains no path and no free text. */
  public record DirectorySummary(
      String name,
      String state,
      boolean receiveOnly,
      long files,
      long bytes,
      boolean scanning,
      long unpublished,
      long toFetch,
      long lagSeconds,
      long held,
      long conflicts,
      long failed) {

    public static DirectorySummary of(DirectoryStatus status) {
      return new DirectorySummary(
          status.name(),
          stateName(status.state()),
          status.receiveOnly(),
          status.files(),
          status.bytes(),
          status.scanning(),
          status.unpublished(),
          status.toFetch(),
          status.lag().toSeconds(),
          status.held(),
          status.conflicts(),
          status.failed());
    }

    /** Returns the name of a state in responses and metrics. */
    public static String stateName(DirectoryStatus.State state) {
      return state.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /** One shared directory on this member. {@link DirectoryStatus} describes the fields. */
  public record DirectoryView(
      @Inline DirectorySummary summary,
      String path,
      String reason,
      long entries,
      long trashFiles,
      long trashBytes,
      long trashDropped,
      long watches,
      long unwatched,
      long open,
      long fetchedBytes,
      List<Failure> failures,
      List<String> openExamples,
      List<Peer> peers) {

    static DirectoryView of(DirectoryStatus status, boolean withFileNames) {
      return new DirectoryView(
          DirectorySummary.of(status),
          status.path().toString(),
          status.reason(),
          status.entries(),
          status.trashFiles(),
          status.trashBytes(),
          status.trashDropped(),
          status.watches(),
          status.unwatched(),
          status.open(),
          status.fetchedBytes(),
          withFileNames
              ? status.failures().stream()
                  .map(each -> new Failure(each.path(), each.reason()))
                  .toList()
              : List.of(),
          withFileNames ? status.openExamples() : List.of(),
          status.peers().stream().map(Peer::of).toList());
    }
  }

  public record Failure(String path, String reason) {}

  public record Peer(
      String name, String error, long failingSeconds, long toFetch, boolean settingsDiffer) {

    static Peer of(DirectoryStatus.Peer peer) {
      return new Peer(
          peer.name(),
          peer.error(),
          peer.failingFor().toSeconds(),
          peer.toFetch(),
          peer.settingsDiffer());
    }
  }
}
