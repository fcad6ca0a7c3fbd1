package io.ssyncd.cli.response;

import io.ssyncd.directories.Directories;
import io.ssyncd.directories.KeptFile;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The response to a {@code directories} command that acts on one directory. */
public sealed interface DirectoryResponse {
  /** Returns why the result is incomplete, such as an unreachable member. */
  List<String> problems();

  /** The response to a command that changes files, and counts them. */
  record Result(int version, String set, List<String> problems, long count)
      implements DirectoryResponse {

    public static Result of(String set, Directories.Result result) {
      return new Result(1, set, result.problems(), result.count());
    }
  }

  /** The response to {@code conflicts} and {@code trash}. */
  record Listing(
      int version, String set, List<String> problems, boolean truncated, List<ListedFile> files)
      implements DirectoryResponse {

    public static Listing of(String set, Directories.Listing listing) {
      return new Listing(
          1,
          set,
          listing.problems(),
          listing.truncated(),
          listing.files().stream().map(ListedFile::of).toList());
    }
  }

  record ListedFile(
      String id,
      String path,
      String reason,
      String member,
      String keptAt,
      long size,
      String modified,
      String location) {

    static ListedFile of(KeptFile file) {
      return new ListedFile(
          file.id(),
          file.path(),
          file.reason().name().toLowerCase(Locale.ROOT),
          file.member(),
          file.keptAt().toString(),
          file.size(),
          file.modified().toString(),
          file.location());
    }
  }

  /**
   * The response to {@code verify}.
   *
   * @param entries the number of entries on each member
   */
  record Comparison(
      int version,
      String set,
      List<String> problems,
      boolean quick,
      boolean equal,
      Map<String, Long> entries,
      List<Difference> differences)
      implements DirectoryResponse {

    public static Comparison of(String set, boolean quick, Directories.Comparison comparison) {
      return new Comparison(
          1,
          set,
          comparison.problems(),
          quick,
          comparison.differences().isEmpty() && comparison.problems().isEmpty(),
          comparison.entries(),
          comparison.differences().stream()
              .map(each -> new Difference(each.path(), each.descriptions()))
              .toList());
    }
  }

  /** A path that differs, and its description on each member. */
  record Difference(String path, Map<String, String> members) {}
}
