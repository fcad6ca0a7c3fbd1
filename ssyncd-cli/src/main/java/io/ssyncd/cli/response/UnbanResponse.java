package io.ssyncd.cli.response;

import io.ssyncd.cli.response.ResponseJson.OmitIfDefault;
import java.util.List;

/**
 * The response to {@code unban}.
 *
 * @param tables the tables that can hold the client
 * @param scopes the deleted replicated records; summed counters are not counted
 * @param done the balancers that have deleted the client
 * @param open the reachable balancers that have not
 * @param away the unreachable balancers, which delete it when they return
 * @param zeroed the stick tables in which the client's entry can remain with zeros
 * @param secretsSkipped see {@link RecordResponses}
 */
public record UnbanResponse(
    int version,
    List<String> tables,
    List<FarmOrTableRecordCount> scopes,
    long index,
    List<String> done,
    List<String> open,
    List<String> away,
    @OmitIfDefault List<ZeroedTable> zeroed,
    @OmitIfDefault boolean secretsSkipped) {}
