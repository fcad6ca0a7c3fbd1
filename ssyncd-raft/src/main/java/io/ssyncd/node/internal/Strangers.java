package io.ssyncd.node.internal;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Checks whether "strangers", meaning untrusted local users, can modify a file. Only root and the
 * daemon's user are trusted by default.
 */
public final class Strangers {
  private static final int FILE_TYPE_MASK = 0170000;
  private static final int SYMLINK_TYPE = 0120000;
  private static final int STICKY = 01000;
  private static final int GROUP_WRITES = 0020;
  private static final int EVERYBODY_WRITES = 0002;

  private final int daemonUid;
  private final Set<Integer> trustedUids = new HashSet<>(Set.of(0));

  /**
   * Creates a file permission check that trusts root and the daemon's user to modify files.
   *
   * @param owned files or directories whose owners are also trusted
   */
  public Strangers(Path... owned) throws IOException {
    daemonUid = (int) Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    trustedUids.add(daemonUid);
    for (Path path : owned) {
      trustedUids.add((Integer) Files.getAttribute(path, "unix:uid"));
    }
  }

  /**
   * One way in which untrusted local users could modify or replace a file, such as through a
   * world-writable parent directory.
   *
   * @param at the modifiable path: the file itself or a parent directory
   * @param everybody whether every user can modify the path
   * @param text a message that says who has access and how to fix it
   */
  public record Way(Path at, boolean everybody, String text) {}

  /**
   * Returns the ways in which untrusted local users could modify or replace a file. Also checks the
   * parent directories and their symlink targets. A world-writable directory with the sticky bit,
   * such as /tmp, is a problem only if the file does not exist yet, because any user could then
   * create the file.
   */
  public List<Way> ways(Path path) throws IOException {
    Path existingPath = path.toAbsolutePath();
    while (!Files.exists(existingPath) && existingPath.getParent() != null) {
      existingPath = existingPath.getParent();
    }
    Path file = existingPath.toRealPath();
    Set<Path> all = new LinkedHashSet<>();
    for (Path at = existingPath; at != null; at = at.getParent()) {
      for (Path on = at.toRealPath(); on != null; on = on.getParent()) {
        all.add(on);
      }
      if (Files.isSymbolicLink(at)) {
        all.add(at);
      }
    }
    List<Way> ways = new ArrayList<>();
    for (Path at : all) {
      findUntrustedWriteAccess(at, at.equals(file)).ifPresent(ways::add);
    }
    return ways;
  }

  private Optional<Way> findUntrustedWriteAccess(Path path, boolean isLastPathElement)
      throws IOException {
    int mode = (int) unixAttribute(path, "mode");
    boolean sticky = (mode & STICKY) != 0;
    int writers =
        (mode & FILE_TYPE_MASK) == SYMLINK_TYPE || sticky && !isLastPathElement ? 0 : mode;
    boolean everybody = (writers & EVERYBODY_WRITES) != 0;
    String text = null;
    if (everybody) {
      String fixCommand =
          sticky
              ? "use a directory that only root can write to"
              : suggestCommandToFixPermissions("o-w", path);
      text = "every user can write to " + path + "; to fix this: " + fixCommand;
    } else if (!trustedUids.contains(unixAttribute(path, "uid"))) {
      String fixCommand = (mode & FILE_TYPE_MASK) == SYMLINK_TYPE ? "rm " : "chown root ";
      text =
          "user "
              + unixAttribute(path, "owner")
              + " owns "
              + path
              + "; choose another path, or run: "
              + fixCommand
              + path;
    } else if ((writers & GROUP_WRITES) != 0
        && groupHasUntrustedUsers(unixAttribute(path, "gid").toString())) {
      text =
          "group "
              + unixAttribute(path, "group")
              + " can write to "
              + path
              + "; to fix this: "
              + suggestCommandToFixPermissions("g-w", path);
    }
    return Optional.ofNullable(text).map(message -> new Way(path, everybody, message));
  }

  /**
   * Returns a chmod command that removes untrusted users' write permission from a path. If the
   * daemon would lose its own write access that way, the command first makes the daemon's user the
   * owner.
   */
  private String suggestCommandToFixPermissions(String chmodMode, Path path) throws IOException {
    boolean needs = Files.isDirectory(path) && Files.isWritable(path);
    needs &= daemonUid != 0 && !unixAttribute(path, "uid").equals(daemonUid);
    String owner = needs ? "chown " + System.getProperty("user.name") + " " + path + "; " : "";
    return owner + "chmod " + chmodMode + " " + path;
  }

  /**
   * Returns whether a group has an untrusted member. A group that is missing from /etc/group is
   * assumed to have one.
   */
  private boolean groupHasUntrustedUsers(String gid) throws IOException {
    // Collects the names of trusted users. The empty string is included, because splitting the
    // member list of a group without members yields one empty name.
    Set<String> names = new HashSet<>(Set.of(""));
    for (String[] user : readPasswdOrGroupFile("/etc/passwd")) {
      if (trustedUids.contains(Integer.valueOf(user[2]))) {
        names.add(user[0]);
      } else if (user[3].equals(gid)) {
        return true;
      }
    }
    for (String[] group : readPasswdOrGroupFile("/etc/group")) {
      if (group[2].equals(gid)) {
        return !names.containsAll(Arrays.asList(group[3].split(",", -1)));
      }
    }
    return true;
  }

  /**
   * Parses /etc/passwd or /etc/group into rows, keeping those with a numeric ID in the third
   * column.
   */
  private static List<String[]> readPasswdOrGroupFile(String file) throws IOException {
    if (!Files.exists(Path.of(file))) {
      return List.of();
    }
    return Files.readAllLines(Path.of(file), StandardCharsets.ISO_8859_1).stream()
        .map(line -> line.split(":", -1))
        .filter(fields -> fields.length > 3 && fields[2].matches("[0-9]{1,9}"))
        .toList();
  }

  /**
   * Returns an error text if the file is a symbolic link owned by an untrusted user, and empty
   * otherwise.
   */
  public static Optional<String> link(Path file) throws IOException {
    return !Files.isSymbolicLink(file)
            || new Strangers().trustedUids.contains(unixAttribute(file, "uid"))
        ? Optional.empty()
        : Optional.of(
            "a symbolic link owned by the untrusted user " + unixAttribute(file, "owner"));
  }

  private static Object unixAttribute(Path file, String attribute) throws IOException {
    return Files.getAttribute(file, "unix:" + attribute, LinkOption.NOFOLLOW_LINKS);
  }
}
