package io.ssyncd.node;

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

/** The users of this host other than root and the daemon's own, and what they can do to a file. */
public final class Strangers {
  private static final int KIND = 0170000;
  private static final int LINK = 0120000;
  private static final int STICKY = 01000;
  private static final int GROUP_WRITES = 0020;
  private static final int EVERYBODY_WRITES = 0002;

  private final int self;
  private final Set<Integer> known = new HashSet<>(Set.of(0));

  /**
   * All but root and the user of this process.
   *
   * @param owned who owns one of these is no stranger either
   */
  public Strangers(Path... owned) throws IOException {
    self = (int) Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    known.add(self);
    for (Path path : owned) {
      known.add((Integer) Files.getAttribute(path, "unix:uid"));
    }
  }

  /**
   * How strangers can change a file, or put another in its place.
   *
   * @param at what they can change: the file itself, or a directory above it
   * @param everybody whether every user can
   * @param text who can, and the command that ends it
   */
  public record Way(Path at, boolean everybody, String text) {}

  /**
   * Looks at a file, where it lies and where links lead. Of a sticky directory, such as /tmp, only
   * the owner of a file takes it away; but what is missing may be put there by anybody.
   */
  public List<Way> ways(Path path) throws IOException {
    Path there = path.toAbsolutePath();
    while (!Files.exists(there) && there.getParent() != null) {
      there = there.getParent();
    }
    Path file = there.toRealPath();
    Set<Path> all = new LinkedHashSet<>();
    for (Path at = there; at != null; at = at.getParent()) {
      for (Path on = at.toRealPath(); on != null; on = on.getParent()) {
        all.add(on);
      }
      if (Files.isSymbolicLink(at)) {
        all.add(at);
      }
    }
    List<Way> ways = new ArrayList<>();
    for (Path at : all) {
      look(at, at.equals(file)).ifPresent(ways::add);
    }
    return ways;
  }

  private Optional<Way> look(Path at, boolean last) throws IOException {
    int mode = (int) of(at, "mode");
    boolean sticky = (mode & STICKY) != 0;
    int writers = (mode & KIND) == LINK || sticky && !last ? 0 : mode;
    boolean everybody = (writers & EVERYBODY_WRITES) != 0;
    String text = null;
    if (everybody) {
      String cure = sticky ? "use a directory that only root can write to" : cure("o-w", at);
      text = "every user can write to " + at + "; to fix this: " + cure;
    } else if (!known.contains(of(at, "uid"))) {
      String cure = (mode & KIND) == LINK ? "rm " : "chown root ";
      text =
          "user " + of(at, "owner") + " owns " + at + "; choose another path, or run: " + cure + at;
    } else if ((writers & GROUP_WRITES) != 0 && hasStrangers(of(at, "gid").toString())) {
      text =
          "group " + of(at, "group") + " can write to " + at + "; to fix this: " + cure("g-w", at);
    }
    return Optional.ofNullable(text).map(said -> new Way(at, everybody, said));
  }

  /** This process may make files there by the same right as strangers: it has to own it first. */
  private String cure(String less, Path at) throws IOException {
    boolean needs = Files.isDirectory(at) && Files.isWritable(at);
    needs &= self != 0 && !of(at, "uid").equals(self);
    String owner = needs ? "chown " + System.getProperty("user.name") + " " + at + "; " : "";
    return owner + "chmod " + less + " " + at;
  }

  /** Whether a stranger is in a group; one that this host's own files do not name may have some. */
  private boolean hasStrangers(String gid) throws IOException {
    Set<String> names = new HashSet<>(Set.of("")); // what a list without members has
    for (String[] user : table("/etc/passwd")) {
      if (known.contains(Integer.valueOf(user[2]))) {
        names.add(user[0]);
      } else if (user[3].equals(gid)) {
        return true;
      }
    }
    for (String[] group : table("/etc/group")) {
      if (group[2].equals(gid)) {
        return !names.containsAll(Arrays.asList(group[3].split(",", -1)));
      }
    }
    return true;
  }

  /** A table of users or groups; their numbers are in the third column. */
  private static List<String[]> table(String file) throws IOException {
    if (!Files.exists(Path.of(file))) {
      return List.of();
    }
    return Files.readAllLines(Path.of(file), StandardCharsets.ISO_8859_1).stream()
        .map(line -> line.split(":", -1))
        .filter(fields -> fields.length > 3 && fields[2].matches("[0-9]{1,9}"))
        .toList();
  }

  /** Why a link is not followed: a stranger made it. Empty if it is none, or may be followed. */
  public static Optional<String> link(Path file) throws IOException {
    return !Files.isSymbolicLink(file) || new Strangers().known.contains(of(file, "uid"))
        ? Optional.empty()
        : Optional.of("a symbolic link owned by the untrusted user " + of(file, "owner"));
  }

  private static Object of(Path file, String attribute) throws IOException {
    return Files.getAttribute(file, "unix:" + attribute, LinkOption.NOFOLLOW_LINKS);
  }
}
