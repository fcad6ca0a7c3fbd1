/**
 * The responses on the control socket, as records that the daemon writes and {@code ssyncdctl}
 * reads. Start with {@link io.ssyncd.cli.response.StatusResponse}.
 *
 * <p>{@link io.ssyncd.cli.response.ResponseJson} converts the records to JSON and back. The names
 * and the order of their components are therefore the format that docs/reference/json.md specifies,
 * and scripts depend on it. Timestamps are ISO-8601 strings.
 *
 * <p>JSON output prints the document that the daemon sent, so it keeps the fields of a newer
 * release.
 *
 * <p>{@code ssyncdctl} should not call the {@code equals}, {@code hashCode} or {@code toString} of
 * these records, because the JVM links those methods slowly on their first use.
 */
@NullMarked
package io.ssyncd.cli.response;

import org.jspecify.annotations.NullMarked;
