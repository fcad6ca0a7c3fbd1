package io.ssyncd.files.cluster;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.ThreeWayMerge;
import io.ssyncd.files.TreeEntry;
import java.util.Map;

/**
 * Detects local edits that are identical to a change that another member published, as happens when
 * an Ansible playbook runs on all hosts.
 *
 * <p>Such edits must be detected before that version is installed, because afterwards they no
 * longer look like local edits. If the version is rolled back, this member must back them up,
 * because the publishing member may no longer have them.
 */
final class AlreadyPublishedLocalEdits {
  /**
   * Tests whether a local edit makes the same change as a published version. Callers pass a method
   * reference to one of the static methods of the enclosing class.
   */
  @FunctionalInterface
  interface AlreadyPublishedEditDetector {
    boolean isSameEditMadeLocally(Manifest installed, Manifest local, Manifest incoming);
  }

  private AlreadyPublishedLocalEdits() {}

  /**
   * Returns whether the local directory already contains at least one of the file changes between
   * the {@code base} and {@code incoming} versions.
   */
  static boolean isIncomingChangeAlreadyMadeLocally(
      Manifest base, Manifest local, Manifest incoming) {
    Map<String, TreeEntry> before = base.byPath();
    Map<String, TreeEntry> here = local.byPath();
    return incoming.entries().stream()
        .filter(entry -> entry.type() != TreeEntry.Type.DIRECTORY)
        .filter(entry -> !ThreeWayMerge.hasSameContent(entry, before.get(entry.path())))
        .anyMatch(entry -> ThreeWayMerge.hasSameContent(entry, here.get(entry.path())));
  }

  /**
   * Returns whether installing {@code incoming} would overwrite or delete a file that a user has
   * saved locally without changing its content. Such a file has the same content as in the
   * installed version, {@code installed}, but a different modification time.
   */
  static boolean wouldReplaceFileRewrittenWithSameContent(
      Manifest installed, Manifest local, Manifest incoming) {
    Map<String, TreeEntry> here = local.byPath();
    Map<String, TreeEntry> after = incoming.byPath();
    for (TreeEntry entry : installed.entries()) {
      TreeEntry found = here.get(entry.path());
      if (entry.type() == TreeEntry.Type.FILE
          && found != null
          && ThreeWayMerge.hasSameContent(entry, found)
          && found.modifiedMs() != entry.modifiedMs()
          && !ThreeWayMerge.hasSameContent(entry, after.get(entry.path()))) {
        return true;
      }
    }
    return false;
  }
}
