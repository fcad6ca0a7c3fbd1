package io.ssyncd.cli.response;

import java.util.List;

/**
 * The response to {@code reload}.
 *
 * @param taken the keys whose new values were applied
 * @param restart the keys whose new values need a restart
 * @param failed the errors of applying new values
 */
public record ReloadResponse(
    int version,
    List<String> taken,
    List<String> restart,
    List<String> failed,
    List<String> warnings) {}
