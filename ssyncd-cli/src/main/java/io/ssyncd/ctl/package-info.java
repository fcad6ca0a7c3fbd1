/**
 * Implements ssyncdctl, the operator's tool: its commands, text and JSON output, and exit codes.
 * Start with {@link Main}.
 *
 * <p>Startup time matters here. Only the named command's annotations are read, and JSON goes
 * through Jackson's streaming API, because creating an {@code ObjectMapper} takes as long as
 * starting the JVM.
 *
 * <p>Two alternatives to class-data archives were rejected: a native image needs a build for each
 * platform, and a client in another language would be a second implementation of the control
 * protocol.
 *
 * <p>ssyncd uses static class-data archives, because the JVM's dynamic archives omit libraries that
 * were compiled for old Java versions, such as picocli.
 */
@NullMarked
package io.ssyncd.ctl;

import org.jspecify.annotations.NullMarked;
