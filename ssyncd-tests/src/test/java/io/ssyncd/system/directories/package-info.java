/**
 * System tests of shared directories between real daemons. Start with {@link
 * RandomDirectoryFaultsTest}.
 */
@NullMarked
package io.ssyncd.system.directories;

import org.jspecify.annotations.NullMarked;
