package io.ssyncd.source.pound;

import com.google.common.collect.Comparators;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads the lines of a pound.cfg, and expands {@code Include} and {@code IncludeDir} wherever they
 * appear. Pound supports these directives up to 2.8a.13.
 *
 * <p>Relative paths are resolved against the main file's directory, because Pound's working
 * directory is unknown. As in Pound, a line ends at its first carriage return.
 */
final class PoundConfigLineReader {
  static final int MAX_FILE_BYTES = 4 * 1024 * 1024;

  /** The size limit for the main file and all included files together. */
  static final int MAX_TOTAL_BYTES = 16 * 1024 * 1024;

  /** The maximum number of files read. A file counts each time it is included. */
  static final int MAX_FILES = 1000;

  /** The maximum number of files in one {@code IncludeDir}, the same limit as in Pound. */
  static final int MAX_DIRECTORY_FILES = 200;

  /** The maximum nesting depth of includes, the same limit as in Pound. */
  static final int MAX_DEPTH = 99;

  /** The maximum length of a chain of symbolic links. */
  private static final int MAX_LINKS = 8;

  /** Pound reads lines into a buffer of 4,096 bytes. */
  static final int MAX_LINE_BYTES = 4095;

  /**
   * The pound.cfg directives that affect sessions. Lines with any other directive are not retained,
   * because they may contain secrets.
   */
  private static final Set<String> SESSION_DIRECTIVES =
      Set.of(
          ("name user ignorecase listenhttp listenhttps service end address port url orurls"
                  + " headrequire headdeny disabled backend emergency redirect redirectappend"
                  + " redirectdynamic session type ttl id control")
              .split(" "));

  private final Path main;
  private final Deque<OpenFile> files = new ArrayDeque<>();
  private final StringBuilder sessionLines = new StringBuilder();
  private Instant newest = Instant.EPOCH;
  private Instant changed = Instant.EPOCH;
  private int opened;
  private long bytes;

  PoundConfigLineReader(Path file) throws FarmConfigException {
    this.main = file;
    open(file, file.toString());
  }

  /**
   * Returns the next line that is not blank, a comment or an include directive, or null at the end.
   */
  @Nullable PoundConfigLine next() throws FarmConfigException {
    while (!files.isEmpty()) {
      OpenFile file = files.element();
      if (file.at >= file.content.length) {
        files.pop();
        continue;
      }
      PoundConfigLine line = readLine(file);
      switch (line.lowerCaseDirective()) {
        case "" -> {}
        case "include" -> open(resolveIncludePath(line), line.location());
        case "includedir" -> openDirectory(resolveIncludePath(line), line);
        default -> {
          if (SESSION_DIRECTIVES.contains(line.lowerCaseDirective())) {
            sessionLines.append(line.directive()).append(' ').append(line.rest()).append('\n');
          }
          return line;
        }
      }
    }
    return null;
  }

  Instant newestFileModificationTime() {
    return newest;
  }

  /**
   * Returns the latest mtime or ctime of the files read. The ctime reveals a copy that preserved an
   * old mtime.
   */
  Instant newestMtimeOrCtime() {
    return changed;
  }

  /**
   * Returns the lines read so far that affect sessions, as one configuration file without includes.
   */
  String configLinesAffectingSessions() {
    return sessionLines.toString();
  }

  private static PoundConfigLine readLine(OpenFile file) throws FarmConfigException {
    int from = file.at;
    int to = from;
    while (to < file.content.length && file.content[to] != '\n') {
      to++;
    }
    file.at = to + 1;
    file.line++;
    // ISO-8859-1 maps each byte to one character, so decoding cannot fail.
    String text = new String(file.content, from, to - from, StandardCharsets.ISO_8859_1);
    String place = file.path + ":" + file.line;
    if (text.length() > MAX_LINE_BYTES) {
      throw new FarmConfigException(
          place + ": the line is longer than " + MAX_LINE_BYTES + " bytes");
    }
    if (text.indexOf('\0') >= 0) {
      throw new FarmConfigException(
          place + ": the line contains a NUL byte, so the file is not UTF-8 text");
    }
    int cut = text.indexOf('\r');
    return PoundConfigLine.parse(file.path, file.line, cut < 0 ? text : text.substring(0, cut));
  }

  private Path resolveIncludePath(PoundConfigLine line) throws FarmConfigException {
    try {
      return main.resolveSibling(PoundConfigLine.reinterpretLatin1AsUtf8(line.quotedArgument()));
    } catch (InvalidPathException e) {
      throw line.syntaxError(
          line.directive() + " must be followed by a valid path: " + e.getReason());
    }
  }

  private void open(Path file, String locationForErrors) throws FarmConfigException {
    if (opened == MAX_FILES || files.size() >= MAX_DEPTH) {
      throw new FarmConfigException(
          locationForErrors + ": too many files are included, or a file includes itself");
    }
    opened++;
    if (Files.exists(file) && !Files.isRegularFile(file)) {
      throw new FarmConfigException(locationForErrors + ": " + file + " is not a regular file");
    }
    byte[] content;
    try (InputStream in = Files.newInputStream(file)) {
      updateConfigChangeTimeFromFile(file);
      content = in.readNBytes(MAX_FILE_BYTES + 1);
      // Read the file's mtime and ctime again, because the file may have been modified while its
      // content was read.
      updateConfigChangeTimeFromFile(file);
    } catch (IOException e) {
      throw new FarmConfigException(
          locationForErrors + ": " + file + " cannot be read: " + describeReadError(e));
    }
    if (new String(content, 0, Math.min(3, content.length), StandardCharsets.UTF_8)
        .equals("\ufeff")) {
      throw new FarmConfigException(
          locationForErrors
              + ": "
              + file
              + " begins with a byte-order mark, which prevents Pound from starting; save the file"
              + " as UTF-8 without one");
    }
    bytes += content.length;
    if (content.length > MAX_FILE_BYTES || bytes > MAX_TOTAL_BYTES) {
      int limit = content.length > MAX_FILE_BYTES ? MAX_FILE_BYTES : MAX_TOTAL_BYTES;
      String what =
          content.length > MAX_FILE_BYTES ? "" : " together with the files read before it";
      throw new FarmConfigException(
          locationForErrors + ": " + file + " is larger than " + limit + " bytes" + what);
    }
    files.push(new OpenFile(file, content));
  }

  private void openDirectory(Path directory, PoundConfigLine line) throws FarmConfigException {
    List<Path> included = new ArrayList<>();
    try (DirectoryStream<Path> found = Files.newDirectoryStream(directory)) {
      updateConfigChangeTimeFromFile(directory);
      for (Path file : found) {
        if (isIncludableFileName(String.valueOf(file.getFileName()))) {
          included.add(file);
        }
        if (included.size() > MAX_DIRECTORY_FILES) {
          throw line.syntaxError(
              directory + " contains more than " + MAX_DIRECTORY_FILES + " files to include");
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      throw line.syntaxError(directory + " cannot be read: " + describeReadError(e));
    }
    // Sort in reverse, because open files form a stack and the last one opened is read first.
    included.sort(
        Comparator.comparing(PoundConfigLineReader::fileNameAsUtf8, Arrays::compareUnsigned)
            .reversed());
    for (Path file : included) {
      open(file, line.location());
    }
  }

  private static String describeReadError(Exception e) {
    return e instanceof NoSuchFileException
        ? "no such file or directory"
        : e instanceof AccessDeniedException ? "permission denied" : e.toString();
  }

  private static byte[] fileNameAsUtf8(Path file) {
    return String.valueOf(file.getFileName()).getBytes(StandardCharsets.UTF_8);
  }

  private static boolean isIncludableFileName(String name) {
    return !name.startsWith(".")
        && ((name.endsWith(".cfg") && name.length() > 4)
            || (name.endsWith(".conf") && name.length() > 5));
  }

  private void updateConfigChangeTimeFromFile(Path path) throws IOException {
    Instant modified = Files.getLastModifiedTime(path).toInstant();
    newest = Comparators.max(newest, modified);
    changed = Comparators.max(changed, modified);
    changed = Comparators.max(changed, readCtime(path));
    trackSymlinkChangeTimes(path.toAbsolutePath(), 0);
  }

  /**
   * Advances the configuration's change time to the newest ctime of any symbolic link in the path.
   * Repointing a link can change the configuration without modifying any file.
   */
  private void trackSymlinkChangeTimes(Path path, int linksFollowed) throws IOException {
    for (Path part = path; part != null; part = part.getParent()) {
      if (Files.isSymbolicLink(part) && linksFollowed < MAX_LINKS) {
        changed = Comparators.max(changed, readCtime(part, LinkOption.NOFOLLOW_LINKS));
        trackSymlinkChangeTimes(
            part.resolveSibling(Files.readSymbolicLink(part)), linksFollowed + 1);
      }
    }
  }

  private static Instant readCtime(Path path, LinkOption... options) throws IOException {
    return ((FileTime) Files.getAttribute(path, "unix:ctime", options)).toInstant();
  }

  private static final class OpenFile {
    private final Path path;
    private final byte[] content;
    private int at;
    private int line;

    OpenFile(Path path, byte[] content) {
      this.path = path;
      this.content = content;
    }
  }
}
