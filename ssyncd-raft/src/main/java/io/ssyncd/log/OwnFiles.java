package io.ssyncd.log;

import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Files and directories that are their owner's alone, whatever umask the process has. */
public final class OwnFiles {
  private static final int OTHERS = 0077;
  private static final int STICKY = 01000;
  private static final Logger log = LoggerFactory.getLogger(OwnFiles.class);

  private OwnFiles() {}

  /** Makes a directory of mode 0700 if it is missing; nobody else may change those above it. */
  public static void makeDirectory(Path directory) throws IOException {
    Path parent = directory.toAbsolutePath().getParent();
    if (parent != null && !Files.isDirectory(parent)) {
      Files.createDirectories(parent, with("rwxr-xr-x"));
    }
    if (!Files.isDirectory(directory)) {
      Files.createDirectories(directory, with("rwx------"));
    }
  }

  /** Opens a file to write it anew; a new one has mode 0600. */
  public static FileChannel create(Path file) throws IOException {
    return FileChannel.open(
        file,
        Set.of(
            StandardOpenOption.CREATE,
            StandardOpenOption.TRUNCATE_EXISTING,
            StandardOpenOption.WRITE),
        with("rw-------"));
  }

  /** Writes a file anew; a new one has mode 0600. */
  public static void write(Path file, String text) throws IOException {
    try (OutputStream out = Channels.newOutputStream(create(file))) {
      out.write(text.getBytes(StandardCharsets.UTF_8));
    }
  }

  private static FileAttribute<?> with(String mode) {
    return PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode));
  }

  /**
   * Takes from others what they may do with a directory and the files in it, and says so if it was
   * open to them. One in which others have something, as in /tmp or /var/lib, stays as it is: they
   * would be locked out. That is said as well, as is what root can do where this user may not.
   */
  public static void close(Path directory) {
    try {
      int mode = mode(directory);
      if ((mode & OTHERS) != 0 && isShared(directory)) {
        log.warn(
            "Other users can access {} (mode {}). ssyncd leaves the mode unchanged because the"
                + " directory also holds other files. Give ssyncd a directory of its own.",
            directory,
            Integer.toOctalString(mode));
        return;
      }
      if (narrow(directory)) {
        log.warn(
            "Other users could access {} (mode {}). ssyncd has removed their permissions.",
            directory,
            Integer.toOctalString(mode));
      }
    } catch (IOException e) {
      log.warn(
          "Other users can access {}, and ssyncd cannot change its mode. As root, run `chown -R {}"
              + " {}` and `chmod -R go= {}`. The error was: {}",
          directory,
          System.getProperty("user.name"),
          directory,
          directory,
          e.toString());
    }
    for (File file : files(directory)) {
      if (file.isFile()) {
        closeOne(file.toPath());
      }
    }
  }

  /** The same of one file or directory in a closed one, where it may fail; not through a link. */
  public static void closeOne(Path file) {
    try {
      boolean unused = !Files.isSymbolicLink(file) && Files.exists(file) && narrow(file);
    } catch (IOException e) {
      log.debug("Cannot remove other users' permissions from {}.", file, e);
    }
  }

  /** Whether others have something in it, may use a directory or a socket there, or add to it. */
  private static boolean isShared(Path directory) throws IOException {
    Object owner = Files.getAttribute(directory, "unix:uid");
    boolean shared = (mode(directory) & STICKY) != 0;
    for (File file : files(directory)) {
      Path each = file.toPath();
      if (!Files.isSymbolicLink(each)) {
        Object its = Files.getAttribute(each, "unix:uid");
        boolean used = !file.isFile() && (mode(each) & OTHERS) != 0;
        shared |= used || !its.equals(owner) && !its.equals(0);
      }
    }
    return shared;
  }

  private static File[] files(Path directory) {
    File[] files = directory.toFile().listFiles();
    return files == null ? new File[0] : files;
  }

  private static int mode(Path file) throws IOException {
    return (int) Files.getAttribute(file, "unix:mode") & 07777;
  }

  /** Whether there was anything to take from others. */
  private static boolean narrow(Path file) throws IOException {
    int mode = mode(file);
    if ((mode & OTHERS) == 0) {
      return false;
    }
    Path unused = Files.setAttribute(file, "unix:mode", mode & ~OTHERS);
    return true;
  }
}
