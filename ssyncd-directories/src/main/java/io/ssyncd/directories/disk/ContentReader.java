package io.ssyncd.directories.disk;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.Content.Type;
import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.Hash;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.security.MessageDigest;
import org.jspecify.annotations.Nullable;

/**
 * Reads the replicated content of entries, and rejects those that must stay local. Not thread-safe.
 */
public final class ContentReader {
  public static final int CHUNK_BYTES = 64 * 1024;
  public static final int SETUID_AND_SETGID = 06000;

  private final Tree tree;
  private final Progress progress;
  private final MessageDigest digest = Hash.newDigest();
  private byte[] buffer = new byte[0];

  /** Is called for each chunk of a file, and may throttle or cancel the work. */
  public interface Progress {
    void chunkDone() throws IOException;
  }

  /** Receives the chunks of a file. */
  public interface ChunkConsumer {
    void accept(byte[] data, int length) throws IOException;
  }

  public ContentReader(Tree tree, Progress progress) {
    this.tree = tree;
    this.progress = progress;
  }

  /**
   * Reads an entry for publication. A file joins the tree's next sync, so that a power cut cannot
   * truncate it after other members have copied it.
   *
   * @param known the content in the index, whose owner names are kept if they still apply
   * @param evenIfOpen whether to read the first {@code stat.size()} bytes of a changing file
   * @return null if the entry is open for writing, or has changed since {@code stat}
   * @throws IOException with the reason if the entry cannot be replicated
   */
  public @Nullable Content read(
      String path, EntryStat stat, @Nullable Content known, boolean evenIfOpen) throws IOException {
    requireValidPath(path);
    if (tree.isMountPoint(stat)) {
      throw new IOException("it is a mount point or a btrfs subvolume");
    }
    Descriptor parent = tree.directory(RawPaths.parent(path));
    if (parent == null) {
      return null;
    }
    if (stat.isLink()) {
      Bytes target = Bytes.of(RawPaths.bytes(parent.readLink(RawPaths.name(path))));
      Content link = describe(stat, target, known);
      requireSafe(tree, path, link);
      return link;
    }
    if (!stat.isFile() && !stat.isDirectory()) {
      throw new IOException("it is a device, socket or named pipe");
    }

    try (Descriptor entry = parent.open(RawPaths.name(path))) {
      if (entry == null || entry.stat().inode() != stat.inode()) {
        return null;
      }
      String acl = Acls.read(entry, stat.isDirectory(), known == null ? "" : known.acl());
      if (stat.isDirectory()) {
        return describe(stat, Bytes.EMPTY, known).withAcl(acl);
      }
      if (!evenIfOpen && entry.hasWriter(tree.path())) {
        return null;
      }
      Bytes hash = hash(entry, stat.size());
      if (hash == null || (!evenIfOpen && entry.stat().fingerprint() != stat.fingerprint())) {
        return null;
      }
      tree.syncLater(entry);
      return describe(stat, hash, known).withAcl(acl);
    }
  }

  public static void requireValidPath(String path) throws IOException {
    if (!RawPaths.isValid(path)) {
      throw new IOException("its path is longer than " + RawPaths.MAX_PATH_BYTES + " bytes");
    }
  }

  /** Returns the SHA-256 hash of the first bytes of a file, or null if the file is shorter. */
  public @Nullable Bytes hash(Descriptor file, long size) throws IOException {
    digest.reset();
    boolean complete = copy(file, 0, size, (data, length) -> digest.update(data, 0, length));
    return complete ? Bytes.of(digest.digest()) : null;
  }

  /** Passes a range of a file to a consumer. Returns false if the file ends before {@code end}. */
  public boolean copy(Descriptor file, long from, long end, ChunkConsumer to) throws IOException {
    if (buffer.length == 0) {
      buffer = new byte[CHUNK_BYTES];
    }
    for (long at = from; at < end; ) {
      int length = file.read(buffer, (int) Math.min(CHUNK_BYTES, end - at), at);
      if (length == 0) {
        return false;
      }
      to.accept(buffer, length);
      at += length;
      progress.chunkDone();
    }
    return true;
  }

  /**
   * Combines an entry's attributes, except its ACLs, with its data. Special files are described as
   * regular ones.
   */
  public static Content describe(EntryStat stat, Bytes data, @Nullable Content known) {
    return new Content(
        stat.isDirectory() ? Type.DIRECTORY : stat.isLink() ? Type.LINK : Type.FILE,
        data,
        stat.isFile() ? stat.size() : 0,
        stat.isDirectory() ? stat.changedNanos() : stat.modifiedNanos(),
        stat.isLink() ? 0 : stat.permissions() & ~(stat.isDirectory() ? 0 : SETUID_AND_SETGID),
        known == null
            ? Accounts.USERS.name(stat.uid())
            : Accounts.USERS.name(stat.uid(), known.owner()),
        known == null
            ? Accounts.GROUPS.name(stat.gid())
            : Accounts.GROUPS.name(stat.gid(), known.group()));
  }

  /** Rejects content that a member must neither publish nor install. */
  public static void requireSafe(Tree tree, String path, Content content) throws IOException {
    if (content.isFile() && (content.mode() & SETUID_AND_SETGID) != 0) {
      throw new IOException("it has the setuid or setgid bit");
    }
    if (content.type() == Type.LINK
        && FileSetContentValidator.linkEscapesRoot(
            RawPaths.fromText(tree.path().toString()), path, content.data().latin1())) {
      throw new IOException("it is a symbolic link that may point outside the directory");
    }
  }
}
