/**
 * Classifies I/O errors, describes them for operators, encodes fields in memory, and computes
 * checksums. Start with {@link io.ssyncd.log.io.DiskErrors}. This package is not part of the public
 * API.
 */
@NullMarked
package io.ssyncd.log.io;

import org.jspecify.annotations.NullMarked;
