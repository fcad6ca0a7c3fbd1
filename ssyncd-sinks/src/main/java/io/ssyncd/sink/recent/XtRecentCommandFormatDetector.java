package io.ssyncd.sink.recent;

import io.ssyncd.session.RecentEntry;
import io.ssyncd.source.recent.JiffiesMoment;
import io.ssyncd.source.recent.KernelTable;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.RecentRow;
import io.ssyncd.source.recent.TableFiles;
import io.ssyncd.source.recent.TablePolicy;
import io.ssyncd.source.recent.XtRecentModule;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects which write format the loaded xt_recent module supports.
 *
 * <p>ssyncd's patched module is recognized by its version. The stock module and the patched module
 * of the C++ ssyncd have no version. To tell those two apart, this class tries the C++ ssyncd's
 * restore command once, with an entry that must be written anyway. The stock module rejects that
 * command without side effects.
 */
final class XtRecentCommandFormatDetector {
  private static final Logger log = LoggerFactory.getLogger(XtRecentCommandFormatDetector.class);

  private final KernelTables tables;

  /**
   * The detected format for each module build, keyed by version and source version. A different
   * build is probed again.
   */
  private final Map<String, XtRecentCommandFormat> formatByBuild = new HashMap<>();

  XtRecentCommandFormatDetector(KernelTables tables) {
    this.tables = tables;
  }

  /**
   * Returns the command format that the loaded xt_recent module supports. Detection may write one
   * entry as a test, but never does so in a dry run. The caller must hold the table's lock.
   */
  XtRecentCommandFormat detectFormat(
      KernelTable table,
      XtRecentModule module,
      List<RecentEntry> entries,
      Map<RecentAddress, RecentRow> rows,
      @Nullable JiffiesMoment moment,
      boolean dryRun)
      throws IOException {
    if (moment == null) {
      return XtRecentCommandFormat.STOCK;
    }
    if (module.restores()) {
      return XtRecentCommandFormat.RESTORE;
    }
    String build = module.version() + '/' + module.sourceVersion();
    XtRecentCommandFormat known = formatByBuild.get(build);
    if (known != null || dryRun) {
      return known == null ? XtRecentCommandFormat.STOCK : known;
    }
    RecentEntryToWrite sample = pickEntryForTestWrite(entries, rows, module.room());
    if (sample == null) {
      return XtRecentCommandFormat.STOCK;
    }
    XtRecentCommandFormat tried = probeSupportForLegacyRestoreCommand(table, sample, rows, moment);
    formatByBuild.put(build, tried);
    log.info(
        "Probed the xt_recent module. Entries will be written with the {} command format.", tried);
    return tried;
  }

  /**
   * Picks a replicated IPv4 entry that is not yet in the kernel table, for a test write that shows
   * which commands the kernel module supports. Returns null if there is no such entry or the table
   * is full.
   */
  private static @Nullable RecentEntryToWrite pickEntryForTestWrite(
      List<RecentEntry> entries, Map<RecentAddress, RecentRow> rows, int capacity) {
    if (rows.size() >= capacity) {
      return null;
    }
    for (RecentEntry entry : entries) {
      RecentAddress address = RecentAddress.of(entry.key().address());
      if (!address.v6() && !rows.containsKey(address)) {
        return new RecentEntryToWrite(entry, address, null);
      }
    }
    return null;
  }

  private XtRecentCommandFormat probeSupportForLegacyRestoreCommand(
      KernelTable table,
      RecentEntryToWrite sample,
      Map<RecentAddress, RecentRow> rows,
      JiffiesMoment moment)
      throws IOException {
    try (TableFiles.Commands commands = tables.files().open(table.name())) {
      new LegacyModuleRecentWriter(commands, TablePolicy.Hits.PRESENCE, moment)
          .sendRestoreCommand(sample);
    } catch (NoSuchFileException | ClosedChannelException e) {
      throw e;
    } catch (IOException e) {
      log.debug(
          "The xt_recent module refused a restore command, so ssyncd treats the module as"
              + " unpatched: {}",
          e.toString());
      return XtRecentCommandFormat.STOCK;
    }
    RecentRow row = tables.read(table.name()).get(sample.address());
    if (row == null
        || RecentTableWriteVerifier.verifyRowHasReplicatedTimestamps(sample.entry(), row, moment)
                .row()
            == null) {
      return XtRecentCommandFormat.STOCK;
    }
    rows.put(sample.address(), row);
    table.written(row, sample.entry());
    return XtRecentCommandFormat.LEGACY;
  }
}
