/**
 * Typed, read-only views of the JSON responses on the control socket. Code that renders a response
 * reads it through these views, so only this package knows the field names. Start with {@link
 * io.ssyncd.cli.response.StatusResponse}.
 *
 * <p>A daemon of another release may omit a field, which is never an error. Unless an accessor says
 * otherwise, a missing field reads as 0, false, an empty string, an empty collection or a view
 * whose fields are all missing. Timestamps are ISO-8601 strings. A missing timestamp, member role,
 * member state, file digest or replica generation reads as a dash.
 *
 * <p>The views use no data binding, because creating an {@code ObjectMapper} would slow the start
 * of {@code ssyncdctl}. JSON output prints the original document, so it keeps fields that no view
 * knows.
 */
@NullMarked
package io.ssyncd.cli.response;

import org.jspecify.annotations.NullMarked;
