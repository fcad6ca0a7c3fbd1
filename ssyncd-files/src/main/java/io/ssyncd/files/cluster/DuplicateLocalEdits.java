package io.ssyncd.files.cluster;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.ThreeWayMerge;
import io.ssyncd.files.TreeEntry;
import java.util.Map;

/**
 * Detects local edits that are identical to a change that another member published. This happens,
 * for example, when an Ansible playbook runs on all hosts.
 *
 * <p>If the published version is rolled back, this member must save these edits as conflict copies,
 * because the publishing member may no longer have them. The edits must be detected before the
 * version is installed. Afterwards they equal the installed version and no longer look like edits.
 */
final class DuplicateLocalEdits {
  /**
   * Tests whether a local edit makes the same change as a published version. The static methods of
   * {@link DuplicateLocalEdits} are the implementations.
   */
  @FunctionalInterface
  interface DuplicateEditDetector {
    boolean hasDuplicateEdit(Manifest installed, Manifest local, Manifest incoming);
  }

  private DuplicateLocalEdits() {}

  /**
   * Returns whether the local directory already contains at least one of the file changes between
   * the {@code base} and {@code incoming} versions.
   */
  static boolean localFilesContainAnyIncomingChange(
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
   * saved again with unchanged content. Such a file is recognised by its modification time, which
   * differs from that in {@code installed} although the content is the same.
   */
  static boolean wouldReplaceLocallyTouchedFile(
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
