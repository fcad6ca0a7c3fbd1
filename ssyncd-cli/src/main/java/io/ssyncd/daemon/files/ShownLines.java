package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Produces line diffs of changed files, limited to the files that the client is allowed to read.
 */
final class ShownLines {
  private static final Logger log = LoggerFactory.getLogger(ShownLines.class);

  /** Files larger than this are listed without a line diff. */
  private static final int MOST_BYTES = 256 * 1024;

  /** Once the diffs reach this total size, the remaining files are listed without a line diff. */
  private static final int MOST_CHARS = 1024 * 1024;

  private final FileSets sets;
  private final FileSet set;
  private final Readers before;
  private final Readers live;
  private final int readers;
  private int chars;

  /**
   * Prepares a comparison between a baseline manifest and this host's current files.
   *
   * @param readers the mode bits of which a file needs at least one for its contents to be shown; 0
   *     shows all files
   */
  ShownLines(FileSets sets, FileSet set, Manifest before, Manifest live, int readers) {
    this.sets = sets;
    this.set = set;
    this.before = new Readers(set.path(), before);
    this.live = new Readers(set.path(), live);
    this.readers = readers;
  }

  /**
   * Adds the line diff to the file's JSON object, or the reason why the diff is hidden. Adds
   * nothing if the contents are equal.
   */
  void into(ObjectNode file, TreeDiff.Change change) {
    TreeEntry old = file(change.before());
    TreeEntry now = file(change.after());
    if (Objects.equals(hash(old), hash(now))) {
      return;
    }
    if (isHidden(old, before) || isHidden(now, live)) {
      file.put("hidden", "private");
    } else if (size(old) > MOST_BYTES || size(now) > MOST_BYTES) {
      file.put("hidden", "large");
    } else if (chars >= MOST_CHARS) {
      file.put("hidden", "enough");
    } else {
      compare(file, old, now);
    }
  }

  private void compare(ObjectNode file, @Nullable TreeEntry old, @Nullable TreeEntry now) {
    try {
      String one = text(old == null ? new byte[0] : kept(old));
      String other = text(now == null ? new byte[0] : live(now));
      ArrayNode list = file.putArray("lines");
      for (String line : LineDiff.of(one, other)) {
        list.add(line);
        chars += line.length();
      }
    } catch (CharacterCodingException e) {
      file.put("hidden", "binary");
    } catch (IOException e) {
      // Another member's unpublished edits exist only on that member, so their contents cannot be
      // read here.
      log.debug(
          "File set {}: cannot read the contents of {} for ssyncdctl files diff.",
          set.name(),
          file.path("path"),
          e);
      file.put("hidden", "elsewhere");
    }
  }

  private byte[] kept(TreeEntry entry) throws IOException {
    return sets.read(set.name(), Objects.requireNonNull(entry.hash()), MOST_BYTES);
  }

  /**
   * Reads the local file, which is the only source of unpublished edits. Falls back to the stored
   * contents if the file has become a symbolic link or no longer matches the entry's hash.
   */
  private byte[] live(TreeEntry entry) throws IOException {
    Path file = set.path().resolve(entry.path());
    if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      try (InputStream from = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
        byte[] bytes = from.readNBytes(MOST_BYTES);
        if (Hash.of(bytes).equals(entry.hash())) {
          return bytes;
        }
      }
    }
    return kept(entry);
  }

  private static String text(byte[] bytes) throws CharacterCodingException {
    String text = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    if (text.indexOf('\0') >= 0) {
      throw new CharacterCodingException();
    }
    return text;
  }

  private static @Nullable TreeEntry file(@Nullable TreeEntry entry) {
    return entry == null || entry.type() != TreeEntry.Type.FILE ? null : entry;
  }

  private static @Nullable Hash hash(@Nullable TreeEntry file) {
    return file == null ? null : file.hash();
  }

  private static long size(@Nullable TreeEntry file) {
    return file == null ? 0 : file.size();
  }

  private boolean isHidden(@Nullable TreeEntry file, Readers of) {
    return file != null && readers != 0 && (of.of(file) & readers) == 0;
  }
}
