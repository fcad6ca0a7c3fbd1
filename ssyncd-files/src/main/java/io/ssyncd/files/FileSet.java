package io.ssyncd.files;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * What the configuration says of a set; the same on all of its members.
 *
 * @param name of letters, digits, dots, hyphens and underscores, 63 at most
 * @param path the directory, absolute
 * @param members those that hold it; empty for all but witnesses
 * @param check a program that says by its exit code whether a tree is good; empty for none
 * @param reload a program that has the service read the tree anew; empty for none
 * @param auto whether edits are published by themselves, once nothing has changed for {@code
 *     settle}
 * @param exclude names and paths that are left alone, with {@code *} and {@code ?}
 * @param settle for how long nothing has to change before a tree is taken for whole
 * @param keep how many versions are kept
 * @param only the names directly in {@code path} that belong to the set, with {@code *} and {@code
 *     ?}; empty for all
 */
public record FileSet(
    String name,
    Path path,
    List<String> members,
    List<String> check,
    List<String> reload,
    boolean auto,
    List<String> exclude,
    Duration settle,
    int keep,
    List<String> only) {
  /** Sets of a cluster. */
  public static final int MOST_SETS = 32;

  public FileSet {
    members = List.copyOf(members);
    check = List.copyOf(check);
    reload = List.copyOf(reload);
    exclude = List.copyOf(exclude);
    only = List.copyOf(only);
  }

  /** Creates a set of a whole directory. */
  public FileSet(
      String name,
      Path path,
      List<String> members,
      List<String> check,
      List<String> reload,
      boolean auto,
      List<String> exclude,
      Duration settle,
      int keep) {
    this(name, path, members, check, reload, auto, exclude, settle, keep, List.of());
  }

  /** Whether a member holds it. */
  public boolean isHeldBy(String member, boolean witness) {
    return members.isEmpty() ? !witness : members.contains(member);
  }
}
