/**
 * Loads a member's TLS files, and verifies the certificates of its peers. Start with {@link
 * Credentials}.
 */
@NullMarked
package io.ssyncd.log.tls.internal;

import org.jspecify.annotations.NullMarked;
