package io.ssyncd.files.tree;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.RefusedException.Reason;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.log.OwnFiles;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Whose files are: hosts know users and groups by name. One that has no name where a file comes
 * from travels as its number, as rsync has it. Not thread-safe, and for one use: users come and go.
 */
final class Owners {
  private static final UserPrincipalLookupService USERS =
      FileSystems.getDefault().getUserPrincipalLookupService();

  /** Asked once: ten thousand files belong to a few. */
  private final Map<String, UserPrincipal> users = new HashMap<>();

  private final Map<String, GroupPrincipal> groups = new HashMap<>();

  /**
   * Looks whether this host knows them all, by the same names: a number that is somebody here, or
   * two names for one, would read back as an edit.
   *
   * @param own a directory for a file to try it with
   * @throws RefusedException if not
   */
  void check(Manifest manifest, Path own) throws IOException, RefusedException {
    checkKnown(manifest);
    Path probe = own.resolve("owner");
    OwnFiles.create(probe).close();
    try {
      PosixFileAttributeView view = Files.getFileAttributeView(probe, PosixFileAttributeView.class);
      for (Map.Entry<String, UserPrincipal> each : users.entrySet()) {
        view.setOwner(each.getValue());
        same(each.getKey(), view.getOwner());
      }
      for (Map.Entry<String, GroupPrincipal> each : groups.entrySet()) {
        view.setGroup(each.getValue());
        same(each.getKey(), view.readAttributes().group());
      }
    } finally {
      Files.delete(probe);
    }
  }

  private static void same(String name, UserPrincipal here) throws RefusedException {
    if (!name.equals(here.getName())) {
      throw new RefusedException(
          Reason.OWNER,
          "the numeric ID "
              + name
              + " belongs to "
              + here.getName()
              + " on this member. Give the files an owner and a group whose names exist on all"
              + " members");
    }
  }

  private void checkKnown(Manifest manifest) throws IOException, RefusedException {
    for (TreeEntry entry : manifest.entries()) {
      try {
        UserPrincipal unused = user(entry.owner());
        unused = group(entry.group());
      } catch (UserPrincipalNotFoundException e) {
        throw new RefusedException(
            Reason.OWNER,
            "the user or group "
                + e.getName()
                + ", which owns "
                + entry.path()
                + ", does not exist on this member");
      }
    }
  }

  private UserPrincipal user(String name) throws IOException {
    UserPrincipal user = users.get(name);
    if (user == null) {
      user = USERS.lookupPrincipalByName(name);
      users.put(name, user);
    }
    return user;
  }

  private GroupPrincipal group(String name) throws IOException {
    GroupPrincipal group = groups.get(name);
    if (group == null) {
      group = USERS.lookupPrincipalByGroupName(name);
      groups.put(name, group);
    }
    return group;
  }

  /** Gives something the owner, the group and the mode that an entry says; links have no mode. */
  void set(PosixFileAttributeView view, TreeEntry entry) throws IOException {
    setOwner(view, entry);
    if (entry.type() != Type.LINK) {
      view.setPermissions(permissions(entry.mode()));
    }
  }

  void setOwner(PosixFileAttributeView view, TreeEntry entry) throws IOException {
    view.setOwner(user(entry.owner()));
    view.setGroup(group(entry.group()));
  }

  static Set<PosixFilePermission> permissions(int mode) {
    Set<PosixFilePermission> all = EnumSet.noneOf(PosixFilePermission.class);
    int bit = 0400;
    for (PosixFilePermission each : PosixFilePermission.values()) { // the owner's first
      if ((mode & bit) != 0) {
        all.add(each);
      }
      bit >>= 1;
    }
    return all;
  }
}
