/**
 * The operator's tool: commands, their texts and JSON, exit codes.
 *
 * <p>Startup time matters here. Only the named command's annotations are read, and JSON goes
 * through Jackson's streaming API, because creating an {@code ObjectMapper} takes as long as
 * starting the JVM.
 */
@NullMarked
package io.ssyncd.ctl;

import org.jspecify.annotations.NullMarked;
