package io.ssyncd.directories.replica;

import io.ssyncd.directories.disk.Acls;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import io.ssyncd.directories.disk.Staging;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.TopRules;
import io.ssyncd.directories.merge.TopRules.Top;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the {@link TopRules}. The top directory has no row. Its attributes travel with each page
 * of the feed, so they are known before the files that they protect. Thread-safe.
 */
final class TopDirectory {
  private static final Logger log = LoggerFactory.getLogger(TopDirectory.class);

  private final Store store;

  /**
   * The attributes at the last look. The monitor guards them. They are not stored, because a change
   * during a stop may come from a restore, which must not restrict the other members.
   */
  private @Nullable Content known;

  TopDirectory(Store store) {
    this.store = store;
  }

  /** Returns the current state, and records the time of a change. */
  synchronized Top observe(Tree tree) throws IOException {
    Descriptor root = Objects.requireNonNull(tree.directory(""));
    Content before = known;
    Content now =
        ContentReader.describe(root.stat(), Bytes.EMPTY, before)
            .withAcl(Acls.read(root, /* directory= */ true, before == null ? "" : before.acl()));
    known = now;
    long changedMs = store.locked(() -> store.index.get(Variable.TOP_CHANGED));
    if (before != null && (TopRules.isMoreOpen(before, now) || TopRules.isMoreOpen(now, before))) {
      long nowMs = Math.max(Math.abs(changedMs) + 1, System.currentTimeMillis());
      changedMs = TopRules.isMoreOpen(now, before) ? -nowMs : nowMs;
      set(Variable.TOP_CHANGED, store.receiveOnly ? 0 : changedMs);
    }
    return new Top(now, changedMs, hasFiles(root));
  }

  private boolean hasFiles(Descriptor root) throws IOException {
    AtomicBoolean found =
        new AtomicBoolean(store.locked(() -> store.index.get(Variable.ENTRIES)) > 0);
    if (!found.get()) {
      root.list(
          name ->
              found.compareAndSet(false, !name.equals("lost+found") && !store.isExcluded(name)));
    }
    return found.get();
  }

  /**
   * Returns what the peers must respect. A receive-only member has no originals, so it passes on
   * only the attributes that it has adopted.
   */
  @Nullable Top published() throws IOException {
    try (Tree tree = store.openTree()) {
      Top top = observe(tree);
      long adopted = store.locked(() -> store.index.get(Variable.TOP_ADOPTED));
      return !store.receiveOnly || adopted == codeOf(top.attributes()) ? top : null;
    }
  }

  /** Restricts this member's top directory, or throws if the peer's changes must be refused. */
  synchronized void follow(String peer, Top theirs) throws IOException {
    try (Tree tree = store.openTree()) {
      Top own = observe(tree);
      Content wanted = theirs.attributes();
      switch (TopRules.decide(own, theirs)) {
        case KEEP -> {}
        case REFUSE ->
            throw new IOException(
                "the top directory is open to more users on %s (%s) than on %s (%s). Give it the same owner, group, mode and ACL on both"
                    .formatted(store.self, describe(own.attributes()), peer, describe(wanted)));
        case ADOPT -> {
          adopt(tree, wanted);
          set(Variable.TOP_CHANGED, theirs.changedMs());
          set(Variable.TOP_ADOPTED, codeOf(observe(tree).attributes()));
          log.info(
              "Directory {}: the top directory is now restricted as on {} ({}).",
              store.config.name(),
              peer,
              describe(wanted));
        }
      }
    }
  }

  private void adopt(Tree tree, Content wanted) throws IOException {
    try {
      new Staging(tree, store.throttle).requireApplicable(wanted);
      // The change is no operator's, even if it succeeds only in part.
      known = null;
      Descriptor root = Objects.requireNonNull(tree.directory(""));
      Staging.setAttributes(root, wanted, /* withAcl= */ true);
      root.sync();
    } catch (IOException e) {
      throw new IOException(
          "the top directory cannot be restricted to " + describe(wanted) + ": " + e.getMessage(),
          e);
    }
  }

  private void set(Variable variable, long value) {
    store.runLocked(() -> store.index.set(variable, value));
  }

  private static long codeOf(Content attributes) {
    return 1L << Integer.SIZE
        | Integer.toUnsignedLong(List.of(describe(attributes), attributes.acl()).hashCode());
  }

  private static String describe(Content attributes) {
    return String.format(
        Locale.ROOT,
        "%s:%s, mode %04o%s",
        attributes.owner(),
        attributes.group(),
        attributes.mode(),
        attributes.acl().isEmpty() ? "" : ", with an ACL");
  }
}
