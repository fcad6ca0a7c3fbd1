package io.ssyncd.sink.recent;

import io.ssyncd.source.recent.JiffiesMoment;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.TableFiles;
import io.ssyncd.source.recent.TablePolicy;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Writes entries with the restore command of the legacy xt_recent patch, {@code
 * *addr;ttl;stamp;stamp;}. This class works around the command's limits:
 *
 * <ul>
 *   <li>It takes only one entry per write.
 *   <li>It does not support IPv6, so IPv6 entries are written as on an unpatched kernel.
 *   <li>It appends to an existing row, so that row is deleted first.
 *   <li>It keeps timestamps on the kernel stack, so at most 20 are sent.
 * </ul>
 */
final class LegacyModuleRecentWriter extends StockModuleRecentWriter {
  /**
   * The maximum number of timestamps sent per entry. It equals the default of {@code
   * ip_pkt_list_tot} in the kernels for which the legacy restore command was written.
   */
  static final int MAX_STAMPS = 20;

  private static final int MAX_COMMAND = RecentAddress.MAX_TEXT_BYTES + 8 + MAX_STAMPS * 21;

  private final TableFiles.Commands commands;
  private final JiffiesMoment moment;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(MAX_COMMAND);

  LegacyModuleRecentWriter(
      TableFiles.Commands commands, TablePolicy.Hits hits, JiffiesMoment moment) {
    super(commands, hits);
    this.commands = commands;
    this.moment = moment;
  }

  @Override
  void replayHits(RecentEntryToWrite planned) throws IOException {
    if (planned.address().v6()) {
      super.replayHits(planned);
      return;
    }
    if (planned.existingRow() != null) {
      remove(planned.address());
    }
    sendRestoreCommand(planned);
  }

  /** Writes one IPv4 entry, which must not exist in the table yet. */
  void sendRestoreCommand(RecentEntryToWrite planned) throws IOException {
    buffer.clear();
    int first = Math.max(0, planned.entry().stamps() - MAX_STAMPS);
    PatchedModuleRecentWriter.appendLine(planned, first, moment, buffer);
    commands.write(buffer.put((byte) ';').flip());
  }
}
