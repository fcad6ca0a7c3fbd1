/**
 * Loads, validates and issues member certificates, using only the JDK. Start with {@link
 * io.ssyncd.log.tls.Credentials}. The package includes a small CA for clusters that have none, but
 * no network code.
 *
 * <p>{@code keytool} works on a temporary PKCS#12 store whose random password is passed in the
 * environment, never as an argument. A Java runtime without {@code keytool} can use certificates
 * but cannot issue them. A member is not identified by the common name, because that field is too
 * short to include the cluster and any CA would issue it.
 *
 * <p>The alternatives to {@code keytool} were rejected: Bouncy Castle would add 9 MB for a rarely
 * used command, and a custom DER encoder would need a security review.
 */
@NullMarked
package io.ssyncd.log.tls;

import org.jspecify.annotations.NullMarked;
