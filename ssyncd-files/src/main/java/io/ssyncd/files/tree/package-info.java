/**
 * Manages a file set on the local disk: stores file contents, scans and watches the live directory,
 * and switches it to a new version without losing local edits. Start with {@link DiskFileSetTree}.
 */
@NullMarked
package io.ssyncd.files.tree;

import org.jspecify.annotations.NullMarked;
