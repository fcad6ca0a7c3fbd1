package io.ssyncd.files.cluster;

import io.ssyncd.files.DirectoryAccess;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this member's top directory from being more open than an original's. The originals are the
 * version's author, and each member on which an operator has restricted the directory. A directory
 * that was merely created with a strict umask therefore locks no service out on other members.
 *
 * <p>The permissions travel in the members' states instead of in versions. A restriction thus needs
 * neither a quorum nor a reload, and no rollback undoes it. Permissions are never added, because
 * the directory may also protect files that are not replicated.
 *
 * <p>Runs on the file set's thread, except for {@link #failedOriginal}.
 */
final class TopDirectoryGuard {
  private static final Logger log = LoggerFactory.getLogger(TopDirectoryGuard.class);

  private final LocalFileSetDirectory tree;
  private final String name;
  private final SharedFileSetDependencies context;
  private final FileSetPeerStates peers;
  private @Nullable DirectoryAccess own;

  /** An operator who opens the directory has until then to open it on the originals too. */
  private long followFromNanos = System.nanoTime();

  private volatile @Nullable String failedOriginal;

  TopDirectoryGuard(
      LocalFileSetDirectory tree, SharedFileSetDependencies context, FileSetPeerStates peers) {
    this.tree = tree;
    this.name = tree.fileSetConfig().name();
    this.context = context;
    this.peers = peers;
  }

  /** Returns the permissions as of the last {@link #refresh}, or null if they are unknown. */
  @Nullable DirectoryAccess access() {
    return own;
  }

  /** Returns the member whose permissions could not be applied here, or null. */
  @Nullable String failedOriginal() {
    return failedOriginal;
  }

  void refresh() {
    DirectoryAccess before = own;
    try {
      own = tree.readTopDirectoryAccess().orElse(null);
    } catch (IOException e) {
      log.debug("File set {}: cannot read its directory. The next scan reports that.", name, e);
      own = null;
    }
    if (before != null && own != null && own.isMoreOpenThan(before)) {
      followFromNanos = System.nanoTime() + context.timings().stateRefreshInterval().toNanos();
    }
  }

  /** Applies the originals' restrictions to a directory that already holds a version. */
  void followOriginals() {
    if (System.nanoTime() - followFromNanos < 0) {
      return;
    }
    FileSetVersion current = context.table().historyOf(name).current();
    String failed = null;
    for (ClusterLink.Member member : others()) {
      if (current != null && mustFollow(member, current) && tree.installedVersion() != 0) {
        try {
          // The cached state may be older than a change on the original.
          SharedFileSetDependencies.await(peers.fetchStateFrom(member));
          if (mustFollow(member, current)) {
            restrictTo(member);
          }
        } catch (IOException e) {
          failed = member.name();
          if (failedOriginal == null) {
            log.warn("File set {}: {}", name, SharedFileSetDependencies.errorMessage(e));
          }
        }
      }
    }
    failedOriginal = failed;
  }

  private boolean mustFollow(ClusterLink.Member member, FileSetVersion current) {
    DirectoryAccess theirs = accessOf(member);
    return theirs != null
        && member.reachable()
        && (theirs.restrictedHere()
            || (member.name().equals(current.author()) && holds(member, current)))
        && isMoreOpenThan(member);
  }

  /**
   * Applies the author's restrictions before the version's files become visible. Without the
   * author, the most open member that has the version stands in, because it has applied them.
   */
  void restrictBeforeInstalling(FileSetVersion version) throws IOException {
    own = tree.readTopDirectoryAccess().orElse(null);
    if (own == null) {
      return;
    }
    for (ClusterLink.Member author : others()) {
      if (author.name().equals(version.author())) {
        if (author.reachable()) {
          SharedFileSetDependencies.await(peers.fetchStateFrom(author));
        }
        if (holds(author, version)) {
          restrictTo(author);
          if (author.reachable()) {
            return;
          }
        }
      }
    }
    if (version.author().equals(context.self()) && tree.installedVersion() != 0) {
      return;
    }
    SharedFileSetDependencies.await(peers.fetchStatesFromReachableBalancers());
    List<ClusterLink.Member> holders =
        others().stream()
            .filter(member -> accessOf(member) != null && hasInstalled(member, version))
            .toList();
    if (!holders.isEmpty() && holders.stream().allMatch(this::isMoreOpenThan)) {
      restrictTo(holders.get(0));
    }
  }

  private void restrictTo(ClusterLink.Member member) throws IOException {
    DirectoryAccess before = own;
    DirectoryAccess original = accessOf(member);
    if (before == null || original == null || !before.isMoreOpenThan(original)) {
      return;
    }
    String subject =
        "%s (%s) was more open than on %s (%s)"
            .formatted(
                tree.fileSetConfig().path(), before.describe(), member.name(), original.describe());
    try {
      tree.restrictTopDirectory(original);
    } catch (IOException e) {
      throw new IOException(
          subject + ", and cannot be made equal: " + SharedFileSetDependencies.errorMessage(e), e);
    } finally {
      refresh();
    }
    log.warn(
        "File set {}: {}, so it was restricted. To open it, change it on {} first.",
        name,
        subject,
        member.name());
  }

  private boolean isMoreOpenThan(ClusterLink.Member member) {
    DirectoryAccess theirs = accessOf(member);
    return own != null && theirs != null && own.isMoreOpenThan(theirs);
  }

  /** A reinstalled member holds no version, so its new directory says nothing about the files. */
  private boolean holds(ClusterLink.Member member, FileSetVersion version) {
    FileSetMemberState state = peers.stateOf(member, name);
    return hasInstalled(member, version)
        || (state != null && state.preparationProgress().isReady(version.number()));
  }

  private boolean hasInstalled(ClusterLink.Member member, FileSetVersion version) {
    FileSetMemberState state = peers.stateOf(member, name);
    return state != null && state.liveVersion() == version.number();
  }

  private @Nullable DirectoryAccess accessOf(ClusterLink.Member member) {
    FileSetMemberState state = peers.stateOf(member, name);
    return state == null ? null : state.topDirectory();
  }

  private List<ClusterLink.Member> others() {
    return peers.otherMembersAssignedToFileSet(tree.fileSetConfig());
  }
}
