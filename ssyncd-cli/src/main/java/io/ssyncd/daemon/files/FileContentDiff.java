package io.ssyncd.daemon.files;

import io.ssyncd.cli.response.FilesDiffResponse.ContentDiff;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.daemon.control.api.UntrustedText;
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
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Produces line diffs of changed files, limited to the files that the client is allowed to read.
 */
final class FileContentDiff {
  private static final Logger log = LoggerFactory.getLogger(FileContentDiff.class);

  /** Files larger than this are listed without a line diff. */
  private static final int MAX_FILE_BYTES = 256 * 1024;

  /** Once the diffs reach this total size, the remaining files are listed without a line diff. */
  private static final int MAX_TOTAL_CHARS = 1024 * 1024;

  private final FileSets sets;
  private final FileSet set;
  private final EffectiveReadPermissions before;
  private final EffectiveReadPermissions live;
  private final int requiredReadBits;
  private int chars;

  /**
   * Prepares line diffs between a baseline and this host's current files.
   *
   * @param before the baseline's file list
   * @param live this host's current file list
   * @param requiredReadBits a mask of {@link EffectiveReadPermissions#GROUP} and {@link
   *     EffectiveReadPermissions#OTHERS}. A file's contents are shown only if the file has one of
   *     these read permissions. Pass 0 to show all contents.
   */
  FileContentDiff(
      FileSets sets, FileSet set, Manifest before, Manifest live, int requiredReadBits) {
    this.sets = sets;
    this.set = set;
    this.before = new EffectiveReadPermissions(set.path(), before);
    this.live = new EffectiveReadPermissions(set.path(), live);
    this.requiredReadBits = requiredReadBits;
  }

  /**
   * Returns a file's line diff. If the file is private or a size limit is exceeded, returns the
   * reason for omitting the diff instead. Returns neither if the contents are equal.
   */
  ContentDiff diffIfAllowed(TreeDiff.Change change) {
    TreeEntry old = regularFileOrNull(change.before());
    TreeEntry now = regularFileOrNull(change.after());
    if (Objects.equals(contentHashOrNull(old), contentHashOrNull(now))) {
      return ResponseJson.empty(ContentDiff.class);
    }
    if (isUnreadableByClient(old, before) || isUnreadableByClient(now, live)) {
      return ContentDiff.hiddenBecause("private");
    } else if (sizeOrZero(old) > MAX_FILE_BYTES || sizeOrZero(now) > MAX_FILE_BYTES) {
      return ContentDiff.hiddenBecause("large");
    } else if (chars >= MAX_TOTAL_CHARS) {
      return ContentDiff.hiddenBecause("enough");
    }
    return diffLines(change.path(), old, now);
  }

  private ContentDiff diffLines(
      String path, @Nullable TreeEntry oldEntry, @Nullable TreeEntry newEntry) {
    try {
      String one = decodeText(oldEntry == null ? new byte[0] : readStoredCopyByHash(oldEntry));
      String other =
          decodeText(newEntry == null ? new byte[0] : readLocalFileOrStoredCopy(newEntry));
      List<String> lines = LineDiff.diff(one, other);
      chars += lines.stream().mapToInt(String::length).sum();
      return new ContentDiff(Optional.of(lines), "");
    } catch (CharacterCodingException e) {
      return ContentDiff.hiddenBecause("binary");
    } catch (IOException e) {
      // This host cannot read one side of the diff. Typically that side is an unpublished edit,
      // which exists only on another member.
      log.debug(
          "File set {}: cannot read the contents of {} for ssyncdctl files diff.",
          set.name(),
          UntrustedText.quote(path),
          e);
      return ContentDiff.hiddenBecause("elsewhere");
    }
  }

  private byte[] readStoredCopyByHash(TreeEntry entry) throws IOException {
    return sets.readFileContent(set.name(), Objects.requireNonNull(entry.hash()), MAX_FILE_BYTES);
  }

  /**
   * Returns the contents of a local file for the diff.
   *
   * <p>The file itself is read first, because it may have edits that are not replicated yet. If the
   * file no longer matches the hash in {@code entry}, or is no longer a regular file, ssyncd's
   * stored copy with that hash is returned instead.
   */
  private byte[] readLocalFileOrStoredCopy(TreeEntry entry) throws IOException {
    Path file = set.path().resolve(entry.path());
    if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      try (InputStream from = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
        byte[] bytes = from.readNBytes(MAX_FILE_BYTES);
        if (Hash.of(bytes).equals(entry.hash())) {
          return bytes;
        }
      }
    }
    return readStoredCopyByHash(entry);
  }

  private static String decodeText(byte[] bytes) throws CharacterCodingException {
    String text = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    if (text.indexOf('\0') >= 0) {
      throw new CharacterCodingException();
    }
    return text;
  }

  private static @Nullable TreeEntry regularFileOrNull(@Nullable TreeEntry entry) {
    return entry == null || entry.type() != TreeEntry.Type.FILE ? null : entry;
  }

  private static @Nullable Hash contentHashOrNull(@Nullable TreeEntry file) {
    return file == null ? null : file.hash();
  }

  private static long sizeOrZero(@Nullable TreeEntry file) {
    return file == null ? 0 : file.size();
  }

  private boolean isUnreadableByClient(
      @Nullable TreeEntry file, EffectiveReadPermissions permissions) {
    return file != null
        && requiredReadBits != 0
        && (permissions.effectiveReadPermissionBits(file) & requiredReadBits) == 0;
  }
}
