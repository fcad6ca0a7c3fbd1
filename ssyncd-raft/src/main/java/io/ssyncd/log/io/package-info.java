/**
 * Classifies I/O errors, describes them for operators, and encodes fields in memory. Start with
 * {@link io.ssyncd.log.io.DiskErrors}. This package is not part of the public API.
 */
@NullMarked
package io.ssyncd.log.io;

import org.jspecify.annotations.NullMarked;
