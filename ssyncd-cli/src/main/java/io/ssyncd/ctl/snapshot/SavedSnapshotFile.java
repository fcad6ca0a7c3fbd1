package io.ssyncd.ctl.snapshot;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.SnapshotResponses.SnapshotHeader;
import io.ssyncd.ctl.args.RecordKindLabels;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.data.cluster.DatasetClusterService;
import io.ssyncd.files.cluster.FileSetClusterService;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.session.Kind;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.SavedTable;
import io.ssyncd.table.state.SavedTableReader;
import io.ssyncd.table.state.UnusableSnapshotException;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A verified file that {@code ssyncdctl snapshot save} wrote.
 *
 * @param services the cluster services whose state the file holds. The daemon's own services have
 *     the name of their configuration section.
 */
record SavedSnapshotFile(SavedTable header, List<String> services) {
  static final String FILE_SETS = "files";
  static final String DATASETS = "data";

  /**
   * Reads and verifies the whole file.
   *
   * @param recordConsumer receives every record; the records are known to be valid only after this
   *     method returns
   * @throws ControlException if the file is unreadable or corrupt
   */
  static SavedSnapshotFile read(Path file, Consumer<SessionRecord> recordConsumer)
      throws ControlException {
    try {
      return readOrThrowIoException(file, recordConsumer);
    } catch (UnusableSnapshotException e) {
      throw new ControlException(ExitCode.REFUSED, "damaged", file + ": " + e.getMessage());
    } catch (AccessDeniedException e) {
      throw new ControlException(
          ExitCode.NO_PERMISSION, "no-permission", "Cannot read " + file + ": permission denied.");
    } catch (IOException e) {
      throw new ControlException(
          ExitCode.NO_INPUT, "no-input", "Cannot read " + file + ": " + ErrorText.reason(e) + ".");
    }
  }

  /**
   * Reads and verifies the whole file like {@link #read}, but leaves I/O errors to the caller.
   *
   * @throws UnusableSnapshotException if the file is corrupt; the message gives the position
   */
  static SavedSnapshotFile readOrThrowIoException(Path file, Consumer<SessionRecord> recordConsumer)
      throws IOException {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
      SavedTableReader reader = new SavedTableReader(in);
      List<SessionRecord> batch = reader.next();
      while (!batch.isEmpty()) {
        batch.forEach(recordConsumer);
        batch = reader.next();
      }
      return new SavedSnapshotFile(
          reader.header(), reader.services().stream().map(SavedSnapshotFile::serviceName).toList());
    }
  }

  private static String serviceName(int code) {
    return switch (code) {
      case FileSetClusterService.CODE -> FILE_SETS;
      case DatasetClusterService.CODE -> DATASETS;
      default -> "service " + code;
    };
  }

  static String summarizeSnapshot(SnapshotHeader saved) {
    return summarizeSnapshot(saved, kind -> true);
  }

  /** Names only the kinds that have records, and HAProxy's first. */
  static String summarizeSnapshot(SnapshotHeader saved, Predicate<Kind> listed) {
    List<String> counts =
        Stream.of(Kind.values())
            .filter(kind -> listed.test(kind) && count(saved, kind) > 0)
            .sorted(Comparator.comparing(kind -> kind != Kind.HAPROXY && !kind.isOverride()))
            .map(
                kind ->
                    count(saved, kind)
                        + " "
                        + RecordKindLabels.forRecordKind(kind.word()).recordsNoun())
            .toList();
    return (counts.isEmpty() ? "0 records" : String.join(", ", counts))
        + " of cluster "
        + TerminalEscaper.escape(saved.cluster())
        + " at log index "
        + saved.index();
  }

  private static long count(SnapshotHeader saved, Kind kind) {
    return switch (kind) {
      case HTTP -> saved.http();
      case RECENT -> saved.recent();
      default -> saved.otherCounts().getOrDefault(kind.word(), 0L);
    };
  }
}
