package io.ssyncd.directories.merge;

import io.ssyncd.directories.merge.VersionVector.Dot;
import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The replicated state of one path.
 *
 * @param content what the path holds; for a tombstone, what it held last
 * @param dot the write that produced this version
 * @param history the writes whose results the author had in the tree and replaced, and {@code dot}
 * @param seen {@code history}, and the concurrent writes that have lost against this version
 */
public record Version(
    Origin origin, Content content, Dot dot, VersionVector history, VersionVector seen) {

  /** In a conflict, a later constant wins. The ordinals are stored and sent. */
  public enum Origin {
    /**
     * A new index found the entry in the tree. It may come from an old backup, so it loses against
     * everything that a member has seen happen.
     */
    FOUND,
    /** The tombstone of a file that was renamed. */
    MOVED,
    /** The tombstone of an entry that was deleted. */
    DELETED,
    WRITTEN
  }

  private static final Origin[] ORIGINS = Origin.values();
  private static final int HAS_HISTORY = 0x40;
  private static final int HAS_SEEN = 0x80;

  /** Returns the version that a local change produces from the previous one, if there is one. */
  public static Version after(@Nullable Version previous, Origin origin, Content content, Dot dot) {
    VersionVector history = (previous == null ? VersionVector.EMPTY : previous.history).with(dot);
    return new Version(
        origin, content, dot, history, previous == null ? history : previous.seen.with(dot));
  }

  public boolean isTombstone() {
    return origin == Origin.MOVED || origin == Origin.DELETED;
  }

  /** Returns what the path holds, or null if it is deleted. */
  public @Nullable Content live() {
    return isTombstone() ? null : content;
  }

  public boolean isLiveDirectory() {
    return !isTombstone() && content.isDirectory();
  }

  /** Omits the vectors that follow from the dot, as they do for a file that was written once. */
  public void writeTo(DataOutput out) throws IOException {
    boolean hasHistory = !history.equals(VersionVector.EMPTY.with(dot));
    boolean hasSeen = !seen.equals(history);
    out.writeByte(origin.ordinal() | (hasHistory ? HAS_HISTORY : 0) | (hasSeen ? HAS_SEEN : 0));
    content.writeTo(out);
    out.writeLong(dot.writer());
    out.writeLong(dot.counter());
    if (hasHistory) {
      history.writeTo(out);
    }
    if (hasSeen) {
      seen.writeTo(out);
    }
  }

  public static Version readFrom(DataInput in) throws IOException {
    int flags = in.readUnsignedByte();
    int origin = flags & ~(HAS_HISTORY | HAS_SEEN);
    if (origin >= ORIGINS.length) {
      throw new IOException("a version has the unknown origin " + origin);
    }
    Content content = Content.readFrom(in);
    Dot dot = new Dot(in.readLong(), in.readLong());
    VersionVector history =
        (flags & HAS_HISTORY) == 0 ? VersionVector.EMPTY.with(dot) : VersionVector.readFrom(in);
    VersionVector seen = (flags & HAS_SEEN) == 0 ? history : VersionVector.readFrom(in);
    return new Version(ORIGINS[origin], content, dot, history, seen);
  }
}
