/**
 * Names and issues member certificates, using only the JDK. {@link Authority} is a small CA for
 * clusters that have none.
 *
 * <p>A certificate identifies its member by a subject alternative name. The common name is not
 * used, because it is too short to include the cluster name and any CA would sign a plain member
 * name.
 *
 * <p>Certificates are issued by running the JDK's {@code keytool} on a temporary PKCS#12 store. The
 * store's random password is passed in the environment, never as an argument. A Java runtime
 * without {@code keytool} can use certificates but cannot issue them. Two alternatives were
 * rejected: Bouncy Castle would add 9 MB for a rarely used command, and a custom DER encoder would
 * need a security review.
 */
@NullMarked
package io.ssyncd.log.tls;

import org.jspecify.annotations.NullMarked;
