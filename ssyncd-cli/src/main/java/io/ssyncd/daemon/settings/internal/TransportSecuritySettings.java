package io.ssyncd.daemon.settings.internal;

import static io.ssyncd.daemon.settings.internal.ClusterSection.KEY_FILE;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.io.DiskErrors;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.log.tls.internal.Credentials;
import io.ssyncd.log.tls.internal.CredentialsException;
import io.ssyncd.log.tls.internal.MemberName;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.HostWarning;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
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

  static final SettingGroup SETTINGS = new SettingGroup("cluster.tls");

  private static final Setting<Boolean> ENABLED =
      SETTINGS.add(
          Setting.bool("enabled", true),
          "Chooses whether members use TLS. Without TLS, anyone with access to the network path can"
              + " read or forge sessions. The section cluster.tls may be omitted only if all"
              + " members use loopback addresses.");
  private static final Setting<Path> CERTIFICATE =
      SETTINGS.add(
          Setting.path("certificate", ""),
          "Names the file with this member's certificate in PEM format, as created by ssyncd tls"
              + " init. Required with TLS.");
  private static final Setting<Path> KEY =
      SETTINGS.add(
          Setting.path("key", ""),
          "Names the file with this member's private key in PEM format. Only the daemon's user"
              + " should be able to read it. Required with TLS.");
  private static final Setting<Path> CA =
      SETTINGS.add(
          Setting.path("ca", ""),
          "Names the file with the certificate, in PEM format, of the CA that signed all members'"
              + " certificates. Required with TLS.");

  private final List<Warning> warnings;

  TransportSecuritySettings(List<Warning> warnings) {
    this.warnings = warnings;
  }

  /**
   * Reads the shared key that authenticates members when TLS is off. Returns empty if no key file
   * is configured or the file is unusable.
   */
  static Optional<SharedKey> readSharedKey(ConfigSection cluster) {
    Path file = KEY_FILE.read(cluster);
    if (!KEY_FILE.isSet(cluster)) {
      return Optional.empty();
    }
    try {
      return Optional.of(SharedKey.read(file));
    } catch (IOException e) {
      rethrowIfDiskError(e);
      KEY_FILE.reject(cluster, "cannot be used: " + e.getMessage());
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
    boolean enabled = ENABLED.read(tls);
    boolean files = CERTIFICATE.isSet(tls) | KEY.isSet(tls) | CA.isSet(tls);
    if (tls.present() && enabled) {
      if (KEY_FILE.isSet(cluster)) {
        KEY_FILE.reject(
            cluster,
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
        !tls.required(CERTIFICATE.key()).isEmpty()
            & !tls.required(KEY.key()).isEmpty()
            & !tls.required(CA.key()).isEmpty();
    TlsFiles files = new TlsFiles(CERTIFICATE.read(tls), KEY.read(tls), CA.read(tls));
    return all ? Optional.of(files) : Optional.empty();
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
            KEY_FILE.isSet(cluster) ? text : text + IMPERSONATION_WARNING));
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
