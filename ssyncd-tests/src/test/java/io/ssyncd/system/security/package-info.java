/**
 * System tests of authentication, file permissions and malformed or excessive traffic. Start with
 * {@link TlsTest}.
 */
@NullMarked
package io.ssyncd.system.security;

import org.jspecify.annotations.NullMarked;
