package io.ssyncd.directories.disk;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.files.Hash;
import io.ssyncd.files.tree.FileProcessingThrottle;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Prepares entries in {@code .ssyncd/staging}, from where one rename makes them visible. Not
 * thread-safe.
 */
public final class Staging {
  public static final String DIRECTORY = "staging";

  /** Marks the staged files whose transfer resumes after an interruption. */
  private static final String RESUMABLE = "part-";

  private static final Duration RESUMABLE_RETENTION = Duration.ofDays(1);

  /** Limits the dirty pages of a big file, because an fsync of the Raft log may wait for them. */
  private static final long SYNC_INTERVAL_BYTES = 16 << 20;

  private final Tree tree;
  private final Set<String> applicableAcls = new HashSet<>();
  private final FileProcessingThrottle throttle;
  private final MessageDigest digest = Hash.newDigest();

  /**
   * An entry that is complete, with its attributes.
   *
   * @param identity its {@link EntryStat#identity}
   */
  public record Staged(String name, long identity, Content content) {}

  public Staging(Tree tree, FileProcessingThrottle throttle) {
    this.tree = tree;
    this.throttle = throttle;
  }

  public Descriptor directory() throws IOException {
    return tree.privateDirectory(DIRECTORY);
  }

  public static String temporaryName() {
    return HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
  }

  public static String resumableName(String path, Content content) {
    return RESUMABLE + Hash.of(RawPaths.bytes(path + "\0" + content.data().latin1()));
  }

  /** Fails if this member cannot give an entry the content's owner, group and whole ACL. */
  public void requireApplicable(Content content) throws IOException {
    Accounts.USERS.id(content.owner());
    Accounts.GROUPS.id(content.group());
    if (!content.acl().isEmpty() && !applicableAcls.contains(content.acl())) {
      // Only an attempt shows the file system's limits, and it must not leave an entry half
      // changed.
      String name = temporaryName();
      try (Descriptor probe = directory().openOrCreateDirectory(name)) {
        Acls.write(probe, content);
      } finally {
        discard(name);
      }
      applicableAcls.add(content.acl());
    }
  }

  /** Stages a directory or a symbolic link. */
  public Staged create(Content content) throws IOException {
    String name = temporaryName();
    if (content.isDirectory()) {
      try (Descriptor created = directory().openOrCreateDirectory(name)) {
        setAttributes(created, content, /* withAcl= */ true);
        tree.syncLater(created);
      }
    } else {
      directory()
          .createLink(
              name,
              content.data().latin1(),
              Accounts.USERS.id(content.owner()),
              Accounts.GROUPS.id(content.group()),
              content.modifiedNanos());
    }
    return staged(name, content);
  }

  /**
   * Stages a kept file by renaming it, so that a renamed file is never copied.
   *
   * @param kept what the kept file must still be
   * @param name the staged name
   * @return null if the kept file is gone, has changed, or has another hard link
   */
  public @Nullable Staged take(
      Descriptor from, String keptName, Content kept, String name, Content content)
      throws IOException {
    try (Descriptor file = from.open(keptName)) {
      EntryStat stat = file == null ? null : file.stat();
      if (file == null
          || stat == null
          || stat.links() != 1
          || stat.size() != kept.size()
          || stat.modifiedNanos() != kept.modifiedNanos()
          || !from.move(keptName, directory(), name)) {
        return null;
      }
      setAttributes(file, keepSetIdBits(stat, kept, content), /* withAcl= */ true);
      tree.syncLater(file);
    }
    return staged(name, content);
  }

  /**
   * Versions lack a file's setuid and setgid bits, so the sender may have removed its own. The
   * local bits therefore stay only if the change cannot let more users run the file, or change its
   * IDs.
   */
  public static Content keepSetIdBits(EntryStat stat, Content old, Content target) {
    boolean keep =
        stat.isFile()
            && target.owner().equals(old.owner())
            && target.group().equals(old.group())
            && !target.widensAccessOf(old);
    return keep
        ? target.withMode(target.mode() | (stat.mode() & ContentReader.SETUID_AND_SETGID))
        : target;
  }

  private Staged staged(String name, Content content) throws IOException {
    EntryStat stat = directory().stat(name);
    if (stat == null) {
      throw new IOException("its staged copy has disappeared");
    }
    tree.syncLater(directory());
    return new Staged(name, stat.identity(), content);
  }

  /** Sets the attributes of a file or directory, which is never open to more users in between. */
  public static void setAttributes(Descriptor entry, Content content, boolean withAcl)
      throws IOException {
    EntryStat before = entry.stat();
    int uid = Accounts.USERS.id(content.owner());
    int gid = Accounts.GROUPS.id(content.group());
    if (before.uid() != uid || before.gid() != gid) {
      if ((before.permissions() & 0077 & ~content.mode()) != 0) {
        entry.setMode(before.permissions() & (content.mode() | 0700));
      }
      entry.setOwner(uid, gid);
    }
    if (withAcl) {
      Acls.write(entry, content);
    }
    entry.setMode(content.mode());
    if (content.isFile()) {
      entry.setModified(content.modifiedNanos());
    }
  }

  /** Returns how many bytes of a resumable file have arrived. */
  public long receivedBytes(String name, Content content) throws IOException {
    EntryStat stat = directory().stat(name);
    if (stat != null && (!stat.isFile() || stat.links() != 1 || stat.size() > content.size())) {
      discard(name);
      return 0;
    }
    return stat == null ? 0 : stat.size();
  }

  /** Starts to write a file. Only one file of a staging area may be in progress. */
  public Upload begin(String name, Content content) throws IOException {
    digest.reset();
    // Only the name of a resumable file can be predicted.
    Descriptor file =
        name.startsWith(RESUMABLE)
            ? directory().openOrCreateUnshared(name)
            : directory().openOrCreate(name);
    return new Upload(name, file, content);
  }

  /** Removes a staged entry, if it exists. */
  public void discard(String name) throws IOException {
    EntryStat stat = directory().stat(name);
    if (stat != null && stat.isDirectory()) {
      directory().removeDirectory(name);
    } else if (stat != null) {
      directory().unlink(name);
    }
  }

  /**
   * Removes partial files that have not grown for a day.
   *
   * @param temporaryToo whether to remove all other entries, which requires that none is in use
   */
  public void clean(boolean temporaryToo) throws IOException {
    long limit =
        TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis() - RESUMABLE_RETENTION.toMillis());
    directory()
        .list(
            name -> {
              EntryStat stat = directory().stat(name);
              if (name.startsWith(RESUMABLE)
                  ? stat != null && stat.changedNanos() < limit
                  : temporaryToo) {
                discard(name);
              }
            });
  }

  /** A file that is being staged. */
  public final class Upload implements AutoCloseable, ContentReader.ChunkConsumer {
    private final String name;
    private final Descriptor file;
    private final Content content;

    private long size;
    private long synced;

    private Upload(String name, Descriptor file, Content content) {
      this.name = name;
      this.file = file;
      this.content = content;
    }

    /** Continues after the bytes that an earlier transfer has written. */
    public void resume(ContentReader reader, long offset) throws IOException {
      reader.copy(
          file,
          0,
          offset,
          (data, length) -> {
            digest.update(data, 0, length);
            size += length;
          });
    }

    public long size() {
      return size;
    }

    @Override
    public void accept(byte[] data, int length) throws IOException {
      file.write(data, length, size);
      digest.update(data, 0, length);
      size += length;
      if (size - synced > SYNC_INTERVAL_BYTES) {
        file.sync();
        synced = size;
      }
      throttle.throttleAfterWrite(tree.path(), length);
    }

    /** Completes the file. Discards it and returns null if it is not the expected content. */
    public @Nullable Staged finish() throws IOException {
      Bytes hash = Bytes.of(digest.digest());
      if (size != content.size()
          || !(content.data().length() == 0 || hash.equals(content.data()))) {
        discard(name);
        return null;
      }
      setAttributes(file, content, /* withAcl= */ true);
      tree.syncLater(file);
      return staged(name, content.withData(hash, size, content.modifiedNanos()));
    }

    @Override
    public void close() {
      file.close();
    }
  }
}
