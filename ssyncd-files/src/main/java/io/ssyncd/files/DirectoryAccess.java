package io.ssyncd.files;

/**
 * Describes who may use the top directory of a file set, which is not part of any version.
 *
 * @param mode the permissions of the owner, the owning group and others
 * @param denied the bits of {@code mode} that an ACL entry denies to a named user or group
 * @param restrictedHere whether the operator's last change on this member removed a permission
 */
public record DirectoryAccess(
    String owner, String group, int mode, int denied, boolean restrictedHere) {
  /** Returns whether every user may list and enter it, so that its owner protects no file. */
  public boolean isPublic() {
    return (mode & 0055) == 0055 && denied == 0;
  }

  /**
   * Returns whether this directory may grant a user a permission that {@code other} denies. A copy
   * of a public directory may have any owner, such as its service or a deployment account.
   */
  public boolean isMoreOpenThan(DirectoryAccess other) {
    return (!owner.equals(other.owner) && !owner.equals("root") && !other.isPublic())
        || (mode & ~other.modeLimitFor(group, denied)) != 0;
  }

  /**
   * Returns the widest mode with which a copy is not more open than this directory. If the copy's
   * ACL denies the same bits, it is taken to name the same users.
   */
  public int modeLimitFor(String groupOfCopy, int deniedByCopy) {
    int granted = mode & ~(denied & ~deniedByCopy);
    // With another group, a user of either class there may belong to either class here.
    int everyone = granted >> 3 & granted & 7;
    return 0700 | (group.equals(groupOfCopy) ? granted : everyone << 3 | everyone);
  }

  public DirectoryAccess withRestrictedHere(boolean restricted) {
    return new DirectoryAccess(owner, group, mode, denied, restricted);
  }

  /** Returns a text such as {@code root:ssl-cert 0710}. */
  public String describe() {
    return "%s:%s %04o%s".formatted(owner, group, mode, denied == 0 ? "" : " with an ACL");
  }
}
