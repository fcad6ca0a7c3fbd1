package io.ssyncd.cli.response;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.internal.PurgeReport;
import java.util.List;

/** The JSON form of {@link PurgeReport.Zeroed}. */
public record ZeroedTable(String table, boolean undeletableKey, List<String> withoutAdminSocket) {

  public static List<ZeroedTable> listOf(PurgeReport report) {
    return Lists.map(
        report.zeroed(),
        each ->
            new ZeroedTable(
                each.table().toString(), each.undeletableKey(), each.withoutAdminSocket()));
  }
}
