package io.ssyncd.system.files;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/**
 * One change that a user makes in a member's directory of a file set.
 *
 * @param path relative to the directory
 * @param content one line without its newline; empty for a delete
 */
record UserEdit(String member, Kind kind, String path, String content) {
  private static final int ATTEMPTS = 5;

  enum Kind {
    WRITE_IN_PLACE,
    RENAME_INTO_PLACE,
    /** Deletes a file, or a directory with everything in it. */
    DELETE
  }

  boolean isWrite() {
    return kind != Kind.DELETE;
  }

  /** Whether both edits have the same path, or one path lies below the other. */
  boolean overlaps(UserEdit other) {
    return (path + "/").startsWith(other.path + "/") || (other.path + "/").startsWith(path + "/");
  }

  boolean hasSameEffectAs(UserEdit other) {
    return path.equals(other.path) && content.equals(other.content);
  }

  /** Makes the change. It is retried because the daemon may replace a directory at any moment. */
  void applyTo(Path root) throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        applyOnce(root.resolve(path));
        return;
      } catch (FileSystemException e) {
        if (attempt == ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  private void applyOnce(Path file) throws IOException {
    if (!isWrite() || Files.isDirectory(file)) {
      deleteRecursively(file);
    }
    if (!isWrite()) {
      return;
    }
    if (Files.isRegularFile(file.getParent())) {
      Files.delete(file.getParent());
    }
    Files.createDirectories(file.getParent());
    if (kind == Kind.WRITE_IN_PLACE) {
      Files.writeString(file, content + "\n");
    } else {
      Path temporary = file.resolveSibling(".#" + file.getFileName());
      Files.writeString(temporary, content + "\n");
      Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
    }
  }

  private static void deleteRecursively(Path path) throws IOException {
    String[] children = path.toFile().list();
    if (children != null) {
      for (String child : children) {
        deleteRecursively(path.resolve(child));
      }
    }
    if (Files.exists(path)) {
      Files.delete(path);
    }
  }

  @Override
  public String toString() {
    return member + " " + kind + " " + path + (isWrite() ? " \"" + content + "\"" : "");
  }
}
