package io.ssyncd.daemon.settings;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.io.DiskErrors;
import io.ssyncd.log.tls.Credentials;
import io.ssyncd.log.tls.CredentialsException;
import io.ssyncd.log.tls.MemberName;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.HostWarning;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Reads and validates {@code cluster.tls} and {@code cluster.key-file}. Plain text between hosts
 * must be enabled explicitly, because an attacker on the network could read session keys and modify
 * sessions.
 */
final class TransportSecuritySettings {
  private static final String IMPERSONATION_WARNING =
      " Any local user on a member's host can also impersonate that member; set cluster.key-file to"
          + " prevent this.";

  private final List<Warning> warnings;

  TransportSecuritySettings(List<Warning> warnings) {
    this.warnings = warnings;
  }

  /**
   * Reads the shared key that authenticates members when TLS is off. Returns empty if no key file
   * is configured or the file is unusable.
   */
  static Optional<SharedKey> readSharedKey(ConfigSection cluster) {
    Path file = cluster.path("key-file", "");
    if (!cluster.has("key-file")) {
      return Optional.empty();
    }
    try {
      return Optional.of(SharedKey.read(file));
    } catch (IOException e) {
      rethrowIfDiskError(e);
      cluster.wrong("key-file", "cannot be used: " + e.getMessage());
      return Optional.empty();
    }
  }

  /**
   * Reads {@code cluster.tls} and validates the certificate and key files that it names.
   *
   * @param self the member that the certificate must identify; empty if another configuration error
   *     left it unknown
   * @return the TLS files, or empty for plain text
   */
  Optional<TlsFiles> readTls(
      ConfigSection cluster, List<LogConfig.MemberAddress> addresses, Optional<MemberName> self) {
    ConfigSection tls = cluster.section("tls");
    boolean enabled = tls.bool("enabled", /* fallback= */ true);
    boolean files = tls.has("certificate") | tls.has("key") | tls.has("ca");
    if (tls.present() && enabled) {
      if (cluster.has("key-file")) {
        cluster.wrong(
            "key-file",
            "cannot be combined with TLS, whose certificates already authenticate the members;"
                + " remove cluster.key-file or disable TLS");
      }
      Optional<TlsFiles> read = readTlsPaths(cluster, tls, files);
      tls.reportUnknownKeys();
      read.ifPresent(found -> self.ifPresent(name -> validateCertificatesAndKey(tls, found, name)));
      return read;
    }
    tls.reportUnknownKeys();
    rejectOrWarnAboutUnencryptedTransport(cluster, tls.present(), addresses);
    return Optional.empty();
  }

  private static Optional<TlsFiles> readTlsPaths(
      ConfigSection cluster, ConfigSection tls, boolean anyPathConfigured) {
    if (!anyPathConfigured) {
      cluster.wrong(
          "tls",
          "needs certificate, key and ca; to run without encryption, set tls { enabled = false }");
      return Optional.empty();
    }
    boolean all =
        !tls.required("certificate").isEmpty()
            & !tls.required("key").isEmpty()
            & !tls.required("ca").isEmpty();
    Path certificate = tls.path("certificate", "");
    Path key = tls.path("key", "");
    Path ca = tls.path("ca", "");
    return all ? Optional.of(new TlsFiles(certificate, key, ca)) : Optional.empty();
  }

  private void validateCertificatesAndKey(ConfigSection tls, TlsFiles files, MemberName self) {
    List<CredentialsException> unread = Credentials.unread(files);
    unread.forEach(TransportSecuritySettings::rethrowIfDiskError);
    if (!unread.isEmpty()) {
      unread.forEach(each -> tls.wrong(each.part().word(), String.valueOf(each.getMessage())));
      return;
    }
    try {
      Credentials credentials = Credentials.load(files, self);
      files
          .exposure()
          .ifPresent(text -> warnings.add(HostWarning.KEY_READABLE.createWarning(text)));
      credentials
          .endsSoon(Instant.now())
          .ifPresent(text -> warnings.add(ClusterWarning.CERTIFICATE_EXPIRES.createWarning(text)));
    } catch (CredentialsException e) {
      rethrowIfDiskError(e);
      tls.wrong(e.part().word(), String.valueOf(e.getMessage()));
    }
  }

  private void rejectOrWarnAboutUnencryptedTransport(
      ConfigSection cluster, boolean tlsSectionPresent, List<LogConfig.MemberAddress> addresses) {
    // If the section cluster.tls is missing, wait for DNS without a timeout. Such a configuration
    // is valid only if all members resolve to loopback addresses, so a lookup that timed out would
    // make a valid configuration fail.
    boolean loopback =
        areAllMembersOnLoopback(
            addresses,
            tlsSectionPresent
                ? HostNameResolver::awaitResultOrTimeout
                : HostNameResolver::awaitWithoutTimeout);
    if (!tlsSectionPresent && !loopback) {
      cluster.wrong(
          "tls",
          "is missing, and it is required unless all members use loopback addresses; set its"
              + " certificate, key and ca (ssyncd tls init creates them), or set tls { enabled ="
              + " false }");
    }
    if (tlsSectionPresent && loopback) {
      return;
    }
    String text =
        loopback
            ? "cluster.tls is not set, so members communicate in plain text. All members use"
                + " loopback addresses, so the traffic stays on this host."
            : "Members communicate in plain text, so anyone with access to the network path can"
                + " read or modify sessions. Configure cluster.tls.";
    warnings.add(
        ClusterWarning.PLAIN_TEXT.createWarning(
            cluster.has("key-file") ? text : text + IMPERSONATION_WARNING));
  }

  /**
   * Returns whether members communicate in plain text and at least one has a non-loopback address.
   */
  static boolean isUnencryptedOnNetwork(LogConfig log) {
    return log.tls().isEmpty()
        && !areAllMembersOnLoopback(
            allAddresses(log.members(), log.listen()), HostNameResolver::awaitResultOrTimeout);
  }

  /** Includes the listen address, because it can expose members that are listed on loopback. */
  static List<LogConfig.MemberAddress> allAddresses(
      SortedMap<String, LogConfig.MemberAddress> members,
      Optional<LogConfig.MemberAddress> listen) {
    return Stream.concat(members.values().stream(), listen.stream()).toList();
  }

  /** Rethrows a disk I/O error, so that it is not reported as a configuration mistake. */
  private static void rethrowIfDiskError(Exception e) {
    if (DiskErrors.isCausedByDiskError(e)) {
      throw new UncheckedIOException(e.getMessage(), new IOException(e));
    }
  }

  private static boolean areAllMembersOnLoopback(
      List<LogConfig.MemberAddress> addresses,
      Function<HostNameResolver, HostNameResolver.LookupResult> awaitLookup) {
    // Start all lookups before waiting for any, so that their timeouts overlap.
    List<HostNameResolver> lookups =
        addresses.stream().map(member -> HostNameResolver.start(member.host())).toList();
    return lookups.stream().map(awaitLookup).allMatch(HostNameResolver.LookupResult::isLoopback);
  }
}
