package io.ssyncd.files.cluster;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.ThreeWayMerge;
import io.ssyncd.files.TreeEntry;
import java.util.Map;

/**
 * Detects local edits that are identical to a change that another member published, as happens when
 * an Ansible playbook runs on all hosts. Once that version is installed, such edits no longer look
 * like local edits. If the version is rolled back, this member must still save the edits, because
 * the publishing member may have replaced its own copy by then.
 */
final class DuplicateEdits {
  /**
   * Tests for a local edit that duplicates a version's change. The static methods of the enclosing
   * class implement this interface.
   */
  @FunctionalInterface
  interface DuplicateEditDetector {
    boolean hasDuplicate(Manifest installed, Manifest local, Manifest incoming);
  }

  private DuplicateEdits() {}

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
   * Returns whether a user rewrote a file with exactly the content that the installed ({@code
   * outgoing}) version already has, and the {@code incoming} version would remove that content.
   * Such a write is visible only in the file's modification time.
   */
  static boolean wouldReplaceFileRewrittenWithSameContent(
      Manifest outgoing, Manifest local, Manifest incoming) {
    Map<String, TreeEntry> here = local.byPath();
    Map<String, TreeEntry> after = incoming.byPath();
    for (TreeEntry entry : outgoing.entries()) {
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
