/**
 * System tests of file set replication between real daemons, each in its own namespaces. Start with
 * {@link FileSetPropagationTest}.
 */
@NullMarked
package io.ssyncd.system.files;

import org.jspecify.annotations.NullMarked;
