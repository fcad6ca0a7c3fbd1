/**
 * Implements ssyncdctl, the operator's tool: its commands, text and JSON output, and exit codes.
 * Start with {@link Main}.
 *
 * <p>ssyncdctl must start quickly. It therefore reads the picocli annotations of the invoked
 * command only. It also uses Jackson's streaming API, because creating an {@code ObjectMapper}
 * takes as long as starting the JVM.
 *
 * <p>A class data sharing (CDS) archive further shortens the JVM's start. The archive is a static
 * one, because the JVM's dynamic archives omit libraries that were compiled for old Java versions,
 * such as picocli.
 *
 * <p>Two other ways to start quickly were rejected: a native image needs a build for each platform,
 * and a client in another language would be a second implementation of the control protocol.
 */
@NullMarked
package io.ssyncd.ctl;

import org.jspecify.annotations.NullMarked;
