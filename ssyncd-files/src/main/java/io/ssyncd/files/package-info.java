/**
 * The data model and interfaces of file sets, which are directories that are kept identical on
 * several members. Start with {@link FileSets}. The package {@code tree} manages the directories on
 * this host. The package {@code cluster} records versions in the Raft log and distributes them.
 */
@NullMarked
package io.ssyncd.files;

import org.jspecify.annotations.NullMarked;
