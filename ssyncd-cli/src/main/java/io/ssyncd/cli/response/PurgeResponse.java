package io.ssyncd.cli.response;

import io.ssyncd.cli.response.ResponseJson.OmitIfDefault;
import java.util.List;
import java.util.Map;

/**
 * The response to {@code purge}.
 *
 * @param unsearched why a reachable balancer could not be searched, by its name
 * @param stays the kernel tables and maps from which the records could not be removed
 * @param zeroed the stick tables in which an entry can remain with zeros
 * @param secretsSkipped see {@link RecordResponses}
 */
public record PurgeResponse(
    int version,
    String result,
    List<FarmOrTableRecordCount> scopes,
    long index,
    ErasureProgress members,
    @OmitIfDefault Map<String, String> unsearched,
    @OmitIfDefault List<String> stays,
    @OmitIfDefault List<ZeroedTable> zeroed,
    @OmitIfDefault boolean secretsSkipped) {

  /**
   * The members that have erased the purged records from disk, have not yet, or are unreachable.
   */
  public record ErasureProgress(List<String> done, List<String> open, List<String> away) {}
}
