package io.ssyncd.daemon.files;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Computes whether the group and other users can read a file, from the modes of the file and of all
 * its parent directories.
 */
final class EffectiveReadPermissions {
  /** The file mode bit that grants read permission to the file's group. */
  static final int GROUP = 040;

  static final int OTHERS = 04;

  /**
   * Maps each directory to a mask that is ANDed with a file's mode to find who can really read the
   * file. The mask contains the read bit {@link #GROUP} if the group can enter the directory and
   * all its ancestors. The same applies to {@link #OTHERS}.
   */
  private final Map<String, Integer> readBitsByDirectory = new HashMap<>();

  /**
   * @param root the file set's directory on this host
   */
  EffectiveReadPermissions(Path root, Manifest tree) {
    readBitsByDirectory.put("", effectiveReadBitsOfDirectory(root));
    for (TreeEntry entry : tree.entries()) {
      if (entry.type() == TreeEntry.Type.DIRECTORY) {
        // Reading a file requires execute (x) permission on its directory. Convert the directory's
        // x bits to read (r) bits, so that they can be ANDed with the file's mode.
        int searchBits = (entry.mode() << 2) & (GROUP | OTHERS);
        readBitsByDirectory.put(entry.path(), permissionMaskOfParentDirectory(entry) & searchBits);
      }
    }
  }

  /**
   * Returns who besides the owner can read the file, as a mask of {@link #GROUP} and {@link
   * #OTHERS}. The result takes the permissions of the file's parent directories into account.
   */
  int effectiveReadPermissionBits(TreeEntry file) {
    return file.mode() & permissionMaskOfParentDirectory(file);
  }

  /**
   * Returns who can enter the entry's parent directory, as a mask of {@link #GROUP} and {@link
   * #OTHERS}. Returns 0 (only the owner) if no mask has been computed for that directory.
   */
  private int permissionMaskOfParentDirectory(TreeEntry entry) {
    int slash = entry.path().lastIndexOf('/');
    return readBitsByDirectory.getOrDefault(slash < 0 ? "" : entry.path().substring(0, slash), 0);
  }

  private static int effectiveReadBitsOfDirectory(Path root) {
    int readBits = GROUP | OTHERS;
    try {
      for (Path at = root.toRealPath(); at != null; at = at.getParent()) {
        Set<PosixFilePermission> modes = Files.getPosixFilePermissions(at);
        readBits &= modes.contains(PosixFilePermission.GROUP_EXECUTE) ? ~0 : ~GROUP;
        readBits &= modes.contains(PosixFilePermission.OTHERS_EXECUTE) ? ~0 : ~OTHERS;
      }
      return readBits;
    } catch (IOException e) {
      return 0; // If the permissions cannot be read, assume that only the owner has access.
    }
  }
}
