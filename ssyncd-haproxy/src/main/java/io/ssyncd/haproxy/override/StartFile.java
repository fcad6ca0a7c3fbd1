package io.ssyncd.haproxy.override;

import com.google.common.escape.Escaper;
import com.google.common.escape.Escapers;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Stores the {@link Ledger} as a journal. A restarted daemon continues from it, and
 * ssyncd-overrides.lua applies it when HAProxy starts. Not thread-safe.
 *
 * <pre>
 * ssyncd-overrides 1
 * process START_TIME     the lines above belong to earlier processes
 * put SCOPE KEY CHANGE_ID STATUS WRITTEN BASE_HASH TARGET SUBJECT GUARD BASE VALUES
 * written SCOPE KEY
 * drop SCOPE KEY
 * </pre>
 *
 * <p>Tabs separate the fields. A comma precedes each item of the last two. Those separators, line
 * breaks and the percent sign are written as {@code %XX}. A line without a line feed is ignored.
 */
final class StartFile {
  static final String HEADER = "ssyncd-overrides 1\n";

  private static final int PUT_FIELDS = 12;
  private static final int MAX_SPARE_BYTES = 64 << 10;
  private static final Escaper ESCAPER =
      Escapers.builder()
          .addEscape('%', "%25")
          .addEscape(',', "%2c")
          .addEscape('\t', "%09")
          .addEscape('\r', "%0d")
          .addEscape('\n', "%0a")
          .build();
  private static final Pattern ESCAPE = Pattern.compile("%(\\p{XDigit}{2})");

  /** Receives the lines of a file. */
  interface Reader {
    void onProcess(String started);

    void onPut(Applied entry);

    void onWritten(Scope scope, String key);

    void onDrop(Scope scope, String key);
  }

  private final Path path;
  private final Kind kind;
  private final StringBuilder unsaved = new StringBuilder();
  private long bytes;
  private long compactBytes;
  private boolean unsynced;

  StartFile(Path directory, Kind kind) {
    this.path = directory.resolve(kind.word() + ".overrides");
    this.kind = kind;
  }

  Path path() {
    return path;
  }

  /** Returns false if the file does not exist. */
  boolean read(Reader to) throws IOException {
    try {
      parse(Files.readString(path, StandardCharsets.ISO_8859_1), to);
      return true;
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  /** Parses the contents of a file, or the start script's report. */
  void parse(String text, Reader to) throws IOException {
    if (!text.startsWith(HEADER)) {
      throw new IOException("its format is unknown");
    }
    try {
      for (int start = HEADER.length(), end;
          (end = text.indexOf('\n', start)) >= 0;
          start = end + 1) {
        String[] fields = text.substring(start, end).split("\t", PUT_FIELDS);
        switch (fields[0]) {
          case "process" -> to.onProcess(fields[1]);
          case "put" -> to.onPut(parseEntry(fields));
          case "written" -> to.onWritten(parseScope(fields[1]), unescape(fields[2]));
          case "drop" -> to.onDrop(parseScope(fields[1]), unescape(fields[2]));
          default -> throw new IOException("a line is damaged");
        }
      }
    } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
      // The cause would quote the line, which may be secret.
      throw new IOException("a line is damaged: " + e.getClass().getSimpleName());
    }
  }

  private Applied parseEntry(String[] fields) {
    return new Applied(
        parseScope(fields[1]),
        unescape(fields[2]),
        Long.parseLong(fields[3]),
        Applied.Status.valueOf(fields[4]),
        Boolean.parseBoolean(fields[5]),
        Long.parseLong(fields[6]),
        unescape(fields[7]),
        unescape(fields[8]),
        unescape(fields[9]),
        parseList(fields[10]),
        parseList(fields[11]));
  }

  private Scope parseScope(String field) {
    return new Scope(kind, Bytes.of(unescape(field).getBytes(StandardCharsets.ISO_8859_1)).text());
  }

  private static List<String> parseList(String field) {
    return field.isEmpty()
        ? List.of()
        : Stream.of(field.substring(1).split(",", -1)).map(StartFile::unescape).toList();
  }

  void addProcess(String started) {
    unsaved.append("process\t").append(started).append('\n');
  }

  void addPut(Applied entry) {
    begin("put", entry).append('\t').append(entry.changeId()).append('\t').append(entry.status());
    unsaved.append('\t').append(entry.written()).append('\t').append(entry.baseHash());
    for (String field : List.of(entry.target(), entry.subject(), entry.guard())) {
      unsaved.append('\t').append(escape(field));
    }
    for (List<String> list : List.of(entry.base(), entry.values())) {
      unsaved.append('\t');
      list.forEach(item -> unsaved.append(',').append(escape(item)));
    }
    unsaved.append('\n');
  }

  void addWritten(Applied entry) {
    begin("written", entry).append('\n');
  }

  void addDrop(Applied entry) {
    begin("drop", entry).append('\n');
  }

  private StringBuilder begin(String type, Applied entry) {
    return unsaved
        .append(type)
        .append('\t')
        .append(escape(OverrideKind.nameOf(entry.scope())))
        .append('\t')
        .append(escape(entry.key()));
  }

  boolean hasUnsavedLines() {
    return !unsaved.isEmpty();
  }

  /** Returns whether {@link #replace} is due, so that the work for each change stays constant. */
  boolean isWasteful() {
    return bytes > 2 * compactBytes + MAX_SPARE_BYTES;
  }

  boolean isLarge() {
    return bytes > MAX_SPARE_BYTES;
  }

  /** Forgets the added lines, before the caller adds all entries for {@link #replace}. */
  void discardUnsavedLines() {
    unsaved.setLength(0);
    unsaved.trimToSize();
  }

  /** Appends the added lines. After a failure, only {@link #replace} may follow. */
  void append() throws IOException {
    byte[] lines = takeLines("");
    Files.write(path, lines, StandardOpenOption.APPEND);
    bytes += lines.length;
    unsynced = true;
  }

  /** Replaces the file with the added lines. */
  void replace() throws IOException {
    byte[] lines = takeLines(HEADER);
    OwnFiles.makeDirectory(Objects.requireNonNull(path.getParent()));
    AtomicFile.replace(
        path,
        path.resolveSibling(path.getFileName() + ".tmp"),
        lines,
        AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY);
    bytes = lines.length;
    compactBytes = bytes;
    unsynced = false;
  }

  private byte[] takeLines(String prefix) {
    byte[] lines = (prefix + unsaved).getBytes(StandardCharsets.ISO_8859_1);
    discardUnsavedLines();
    return lines;
  }

  /** Makes the appended lines durable. No command waits for that, because the Raft log has them. */
  void sync() throws IOException {
    if (unsynced) {
      unsynced = false;
      try (FileChannel file = FileChannel.open(path, StandardOpenOption.WRITE)) {
        file.force(/* metaData= */ false);
      }
    }
  }

  static String escape(String text) {
    return ESCAPER.escape(text);
  }

  static String unescape(String text) {
    return text.indexOf('%') < 0
        ? text
        : ESCAPE
            .matcher(text)
            .replaceAll(
                found ->
                    Matcher.quoteReplacement(
                        Character.toString(HexFormat.fromHexDigits(found.group(1)))));
  }
}
