package io.ssyncd.cli.response;

import io.ssyncd.cli.response.ResponseJson.OmitIfDefault;
import java.util.Optional;

/**
 * The response to {@code ping}, which a daemon answers even before it has joined a cluster.
 *
 * @param waiting why the daemon has not joined a cluster yet
 */
public record PingResponse(long pid, @OmitIfDefault Optional<String> waiting) {}
