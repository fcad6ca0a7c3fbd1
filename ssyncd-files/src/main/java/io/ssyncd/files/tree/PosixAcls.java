package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Handles POSIX ACLs so that replication never widens a file's permissions.
 *
 * <p>File set versions contain modes but no ACLs. If a file has an ACL, the group bits of its mode
 * are the ACL's mask (see acl(5)). On another member, the same mode without the ACL could grant the
 * group more access. A file with an ACL is therefore not published, and keeps its ACL when a
 * version replaces it.
 *
 * <p>The replaced file grants a group or world permission only if both its ACL and the incoming
 * mode allow it. Files from other members do not inherit a directory's default ACL.
 */
public final class PosixAcls {
  public static final String ACCESS = "system.posix_acl_access";
  public static final String DEFAULT = "system.posix_acl_default";

  // The header size of the extended attribute that stores an ACL. The format is little-endian: the
  // header is version u32, and each entry is tag u16 | permissions u16 | id u32. See
  // linux/posix_acl_xattr.h and linux/posix_acl.h.
  private static final int HEADER_BYTES = 4;
  private static final int ENTRY_BYTES = 8;
  private static final short OWNER = 0x01;
  private static final short OWNING_GROUP = 0x04;
  private static final short OTHERS = 0x20;

  private static final int PRIVATE = 0700;

  private PosixAcls() {}

  /**
   * Returns whether a file has an access ACL that the file mode cannot express. The kernel does not
   * store an ACL that is equivalent to the mode.
   */
  static boolean hasAccessAcl(Path file) throws IOException {
    return NativeFiles.getExtendedAttribute(file, ACCESS).length > 0;
  }

  /**
   * Copies the ACL of the file {@code from} to the file {@code to}. Entries for named users and
   * groups are unchanged. The entries for the owning group and for others are reduced to the
   * permissions in {@code mode}.
   */
  static void copyAclRestrictedToMode(Path from, Path to, int mode) throws IOException {
    ByteBuffer acl =
        ByteBuffer.wrap(NativeFiles.getExtendedAttribute(from, ACCESS))
            .order(ByteOrder.LITTLE_ENDIAN);
    for (int at = HEADER_BYTES; at + ENTRY_BYTES <= acl.limit(); at += ENTRY_BYTES) {
      int oldPermissions = acl.getShort(at + 2);
      int newPermissions =
          switch (acl.getShort(at)) {
            case OWNER -> mode >> 6;
            case OWNING_GROUP -> oldPermissions & (mode >> 3);
            case OTHERS -> oldPermissions & mode;
            default -> oldPermissions;
          };
      acl.putShort(at + 2, (short) (newPermissions & 7));
    }
    if (acl.limit() > 0) {
      NativeFiles.setExtendedAttribute(to, ACCESS, acl.array());
    }
  }

  /**
   * Restricts a directory to this process's user, and removes its ACLs so that new files inherit
   * none. The directory may have inherited an ACL, or been changed by a recursive {@code chmod},
   * {@code chown} or {@code setfacl}.
   */
  public static void restrictDirectoryToDaemonUser(Path parent, String name) throws IOException {
    try (NativeFiles.Directory directory = NativeFiles.openDirectory(parent, name)) {
      Path path = directory.path();
      NativeFiles.removeExtendedAttribute(path, DEFAULT);
      NativeFiles.removeExtendedAttribute(path, ACCESS);
      FileStat stat = FileStat.of(path);
      if (stat.uid() != NativeFiles.effectiveUid()) {
        Path unused = Files.setAttribute(path, "unix:uid", NativeFiles.effectiveUid());
      }
      if (stat.permissions() != PRIVATE) {
        Path unused = Files.setAttribute(path, "unix:mode", PRIVATE);
      }
    }
  }
}
