package io.ssyncd.files;

import java.util.List;
import java.util.stream.Collectors;

/**
 * A local path that this host cannot publish at present, such as a file that is still being
 * written. New file set versions keep the path's previously published state, or omit the path if it
 * is new.
 *
 * <p>A mount point or an unreadable directory cannot be saved as a conflict copy, so this host
 * refuses a version that changes anything in it.
 *
 * @param path relative to the file set's directory; it contains no control characters, so it is
 *     safe to print
 */
public record UnpublishablePath(String path, UnpublishableReason cause) {
  private static final int MAX_LISTED_PATHS = 5;

  /** Why a path is left out of published versions, and what the operator can do about it. */
  public enum UnpublishableReason {
    OPEN("is still being written: close it, or exclude it"),
    CHANGING("keeps changing: wait until the writes stop, or exclude it"),
    NAME("has a name that is not UTF-8 or has a control character: rename it, or exclude it"),
    TARGET("links to a name that is not UTF-8 or has a control character: fix it, or exclude it"),
    LOCALE("has a name or target that is not ASCII: start the daemon with LC_ALL=C.UTF-8"),
    ACL("has an ACL, which is not replicated: remove it with setfacl -b, or exclude the path"),
    SIZE("exceeds the limit of 16 MiB for a file: move it away, exclude it, or use a dataset"),
    LENGTH("has a path or link target over 1,024 bytes or 32 levels: shorten it, or exclude it"),
    OUTSIDE("links to a path outside the file set: replace the link with a copy, or exclude it"),
    SPECIAL("is a device, socket or pipe: remove it, or exclude it"),
    UNREADABLE("cannot be read: check its permissions and the disk, or exclude it"),
    OWNER("has an owner or group with an invalid name: change it with chown, or exclude the path"),
    MOUNT("is a mount point: unmount it, or exclude it"),
    STICKY("has the sticky bit, which is not replicated: remove it with chmod -t, or exclude it");

    private final String text;

    UnpublishableReason(String text) {
      this.text = text;
    }
  }

  /** Returns a message that lists the first few paths with their causes, and counts the rest. */
  public static String describe(List<UnpublishablePath> unpublishablePaths) {
    String named =
        unpublishablePaths.stream()
            .limit(MAX_LISTED_PATHS)
            .map(each -> each.path + " " + each.cause.text)
            .collect(Collectors.joining("; "));
    return unpublishablePaths.size() > MAX_LISTED_PATHS
        ? named + "; and " + (unpublishablePaths.size() - MAX_LISTED_PATHS) + " more files"
        : named;
  }

  /**
   * Returns the exception for an operation that fails because the given paths cannot be published
   * at present. The list must not be empty.
   */
  public static FileSetRefusedException toException(
      String messagePrefix, List<UnpublishablePath> unpublishablePaths) {
    boolean temporary =
        unpublishablePaths.stream()
            .allMatch(
                each ->
                    each.cause == UnpublishableReason.OPEN
                        || each.cause == UnpublishableReason.CHANGING);
    return new FileSetRefusedException(
        temporary
            ? FileSetRefusedException.RefusalReason.BUSY
            : FileSetRefusedException.RefusalReason.UNSAFE,
        messagePrefix + describe(unpublishablePaths));
  }
}
