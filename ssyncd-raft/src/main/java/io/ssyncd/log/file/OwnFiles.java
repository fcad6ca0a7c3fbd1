package io.ssyncd.log.file;

import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates private files and directories, which only their owner can access regardless of the umask.
 */
public final class OwnFiles {
  private static final int GROUP_AND_OTHER_BITS = 0077;
  private static final int STICKY_BIT = 01000;
  private static final Logger log = LoggerFactory.getLogger(OwnFiles.class);

  private OwnFiles() {}

  /**
   * Creates a directory with mode 0700 if it is missing. Missing parent directories are created
   * with mode 0755.
   */
  public static void makeDirectory(Path directory) throws IOException {
    Path parent = directory.toAbsolutePath().getParent();
    if (parent != null && !Files.isDirectory(parent)) {
      Files.createDirectories(parent, permissionsAttribute("rwxr-xr-x"));
    }
    if (!Files.isDirectory(directory)) {
      Files.createDirectories(directory, permissionsAttribute("rwx------"));
    }
  }

  /** Opens a file for writing and truncates it. A newly created file has mode 0600. */
  public static FileChannel create(Path file) throws IOException {
    return FileChannel.open(
        file,
        Set.of(
            StandardOpenOption.CREATE,
            StandardOpenOption.TRUNCATE_EXISTING,
            StandardOpenOption.WRITE),
        permissionsAttribute("rw-------"));
  }

  /** Replaces a file's content with UTF-8 text. A newly created file has mode 0600. */
  public static void write(Path file, String text) throws IOException {
    try (OutputStream out = Channels.newOutputStream(create(file))) {
      out.write(text.getBytes(StandardCharsets.UTF_8));
    }
  }

  /**
   * Deletes a file or a directory tree, if it exists, without following symbolic links. Entries are
   * streamed, because there can be millions.
   */
  public static void deleteRecursively(Path path) throws IOException {
    if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
      try (DirectoryStream<Path> entries = Files.newDirectoryStream(path)) {
        for (Path entry : entries) {
          deleteRecursively(entry);
        }
      } catch (DirectoryIteratorException e) {
        throw e.getCause();
      }
    }
    Files.deleteIfExists(path);
  }

  /** Closes a file or a socket whose caller can do nothing about a failure, which is logged. */
  public static void closeQuietly(@Nullable AutoCloseable resource) {
    try {
      if (resource != null) {
        resource.close();
      }
    } catch (Exception e) {
      log.warn("Cannot close {}.", resource, e);
    }
  }

  /** Converts the nine permission bits of a mode, and ignores its other bits. */
  public static Set<PosixFilePermission> permissionsOf(int mode) {
    Set<PosixFilePermission> permissions = EnumSet.allOf(PosixFilePermission.class);
    // The constants are declared in the order of the bits, starting with 0400.
    permissions.removeIf(each -> (mode & (0400 >> each.ordinal())) == 0);
    return permissions;
  }

  private static FileAttribute<?> permissionsAttribute(String mode) {
    return PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode));
  }

  /**
   * Closes a directory and its files to other users, like {@code chmod go=}. Logs a warning if
   * other users had access to the directory. A shared directory, such as /tmp or /var/lib, is left
   * unchanged with a warning. If the mode cannot be changed, the warning gives the commands to run
   * as root.
   */
  public static void close(Path directory) {
    try {
      int mode = permissionBits(directory);
      if ((mode & GROUP_AND_OTHER_BITS) != 0 && isDirectorySharedWithOtherUsers(directory)) {
        log.warn(
            "Other users can access {} (mode {}). The mode stays unchanged because the"
                + " directory also holds other files. Give this member a directory of its own.",
            directory,
            Integer.toOctalString(mode));
        return;
      }
      if (restrictPermissionsToOwner(directory)) {
        log.warn(
            "Other users could access {} (mode {}). This member has removed their permissions.",
            directory,
            Integer.toOctalString(mode));
      }
    } catch (IOException e) {
      log.warn(
          "Other users can access {}, and this member cannot change its mode. As root, run `chown"
              + " -R {} {}` and `chmod -R go= {}`. The error was: {}",
          directory,
          System.getProperty("user.name"),
          directory,
          directory,
          e.toString());
    }
    for (File file : listFilesOrEmpty(directory)) {
      if (file.isFile()) {
        closeOne(file.toPath());
      }
    }
  }

  /**
   * Closes one file or directory to other users, like {@code chmod go=}. Symbolic links are
   * skipped. A failure is only logged, because the parent directory is expected to be private.
   */
  public static void closeOne(Path file) {
    try {
      boolean unused =
          !Files.isSymbolicLink(file) && Files.exists(file) && restrictPermissionsToOwner(file);
    } catch (IOException e) {
      log.debug("Cannot remove other users' permissions from {}.", file, e);
    }
  }

  /**
   * Returns whether other users appear to use the directory. That is the case if:
   *
   * <ul>
   *   <li>the directory has the sticky bit; or
   *   <li>it contains a file that belongs to neither the directory's owner nor root; or
   *   <li>it contains a subdirectory or socket that other users can access.
   * </ul>
   */
  private static boolean isDirectorySharedWithOtherUsers(Path directory) throws IOException {
    Object owner = Files.getAttribute(directory, "unix:uid");
    boolean shared = (permissionBits(directory) & STICKY_BIT) != 0;
    for (File file : listFilesOrEmpty(directory)) {
      Path each = file.toPath();
      if (!Files.isSymbolicLink(each)) {
        Object fileOwner = Files.getAttribute(each, "unix:uid");
        boolean used = !file.isFile() && (permissionBits(each) & GROUP_AND_OTHER_BITS) != 0;
        shared |= used || !fileOwner.equals(owner) && !fileOwner.equals(0);
      }
    }
    return shared;
  }

  private static File[] listFilesOrEmpty(Path directory) {
    File[] files = directory.toFile().listFiles();
    return files == null ? new File[0] : files;
  }

  private static int permissionBits(Path file) throws IOException {
    return (int) Files.getAttribute(file, "unix:mode") & 07777;
  }

  /** Removes group and other permissions, and returns whether the file had any. */
  private static boolean restrictPermissionsToOwner(Path file) throws IOException {
    int mode = permissionBits(file);
    if ((mode & GROUP_AND_OTHER_BITS) == 0) {
      return false;
    }
    Path unused = Files.setAttribute(file, "unix:mode", mode & ~GROUP_AND_OTHER_BITS);
    return true;
  }
}
