/**
 * Certificates of members, without a word on how they are used on the wire: who a certificate
 * names, how files are read and checked, and a small authority for clusters that have none. The JDK
 * alone.
 *
 * <p>{@code keytool} works on a temporary PKCS#12 store whose random password is passed in the
 * environment, never as an argument. A Java runtime without {@code keytool} can use certificates
 * but cannot issue them. The member name is not in the common name, because that field has no room
 * for the cluster and any CA would issue it.
 *
 * <p>The alternatives to {@code keytool} were rejected: Bouncy Castle would add 9 MB for a rarely
 * used command, and a DER encoder of our own would need a security review.
 */
@NullMarked
package io.ssyncd.log.tls;

import org.jspecify.annotations.NullMarked;
