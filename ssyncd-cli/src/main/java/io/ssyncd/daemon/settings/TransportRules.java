package io.ssyncd.daemon.settings;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.io.DiskErrors;
import io.ssyncd.log.tls.Credentials;
import io.ssyncd.log.tls.CredentialsException;
import io.ssyncd.log.tls.MemberName;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.Function;

/**
 * What {@code cluster.tls} and {@code cluster.key-file} have to say. Between hosts plain text has
 * to be asked for by name: whoever reads the wire reads session keys, and whoever writes to it
 * rewrites sessions.
 */
final class TransportRules {
  private static final String ANYBODY_SPEAKS =
      " Any local user on a member's host can also impersonate that member; set cluster.key-file to"
          + " prevent this.";

  private final List<Warning> warnings;

  TransportRules(List<Warning> warnings) {
    this.warnings = warnings;
  }

  /** Reads the key that members in plain text share, where a file is named. */
  static Optional<SharedKey> key(Section cluster) {
    Path file = cluster.path("key-file", "");
    if (!cluster.has("key-file")) {
      return Optional.empty();
    }
    try {
      return Optional.of(SharedKey.read(file));
    } catch (IOException e) {
      abortOnDiskError(e);
      cluster.wrong("key-file", "cannot be used: " + e.getMessage());
      return Optional.empty();
    }
  }

  /**
   * Reads the section, and the files that it names.
   *
   * @param self whose certificate it has to be; empty if that is not known, for another error
   * @return empty for plain text
   */
  Optional<TlsFiles> check(
      Section cluster,
      SortedMap<String, LogConfig.MemberAddress> members,
      Optional<MemberName> self) {
    Section tls = cluster.section("tls");
    boolean enabled = tls.bool("enabled", /* fallback= */ true);
    boolean files = tls.has("certificate") | tls.has("key") | tls.has("ca");
    if (tls.present() && enabled) {
      if (cluster.has("key-file")) {
        cluster.wrong(
            "key-file",
            "cannot be combined with TLS, whose certificates already authenticate the members;"
                + " remove cluster.key-file or disable TLS");
      }
      Optional<TlsFiles> read = files(cluster, tls, files);
      tls.end();
      read.ifPresent(found -> self.ifPresent(name -> load(tls, found, name)));
      return read;
    }
    tls.end();
    plainText(cluster, tls.present(), members);
    return Optional.empty();
  }

  private static Optional<TlsFiles> files(Section cluster, Section tls, boolean any) {
    if (!any) {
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

  private void load(Section tls, TlsFiles files, MemberName self) {
    List<CredentialsException> unread = Credentials.unread(files);
    unread.forEach(TransportRules::abortOnDiskError);
    if (!unread.isEmpty()) {
      unread.forEach(each -> tls.wrong(each.part().word(), String.valueOf(each.getMessage())));
      return;
    }
    try {
      Credentials credentials = Credentials.load(files, self);
      files.exposure().ifPresent(text -> warnings.add(WarningCatalogue.KEY_READABLE.with(text)));
      credentials
          .endsSoon(Instant.now())
          .ifPresent(text -> warnings.add(WarningCatalogue.CERTIFICATE_EXPIRES.with(text)));
    } catch (CredentialsException e) {
      abortOnDiskError(e);
      tls.wrong(e.part().word(), String.valueOf(e.getMessage()));
    }
  }

  private void plainText(
      Section cluster, boolean stated, SortedMap<String, LogConfig.MemberAddress> members) {
    // Without cluster.tls, the answer decides whether the file is valid, so it must not time out.
    boolean loopback = allOnLoopback(members, stated ? HostLookup::await : HostLookup::awaitAnswer);
    if (!stated && !loopback) {
      cluster.wrong(
          "tls",
          "is missing, and it is required unless all members use loopback addresses; set its"
              + " certificate, key and ca (ssyncd tls init creates them), or set tls { enabled ="
              + " false }");
    }
    if (stated && loopback) {
      return;
    }
    String text =
        loopback
            ? "cluster.tls is not set, so members communicate in plain text. All members use"
                + " loopback addresses, so the traffic stays on this host."
            : "Members communicate in plain text, so anyone with access to the network path can"
                + " read or modify sessions. Configure cluster.tls.";
    warnings.add(
        WarningCatalogue.PLAIN_TEXT.with(cluster.has("key-file") ? text : text + ANYBODY_SPEAKS));
  }

  /** Whether members talk in plain text, and not all of them on this host. */
  static boolean isReadable(LogConfig log) {
    return log.tls().isEmpty() && !allOnLoopback(log.members(), HostLookup::await);
  }

  /** A disk error is no mistake in the configuration, so it is not listed among those. */
  private static void abortOnDiskError(Exception e) {
    if (DiskErrors.isCauseOf(e)) {
      throw new UncheckedIOException(e.getMessage(), new IOException(e));
    }
  }

  private static boolean allOnLoopback(
      SortedMap<String, LogConfig.MemberAddress> members,
      Function<HostLookup, HostLookup.Result> wait) {
    // Start all lookups before waiting for any, so that their timeouts overlap.
    List<HostLookup> lookups =
        members.values().stream().map(member -> HostLookup.start(member.host())).toList();
    return lookups.stream().map(wait).allMatch(HostLookup.Result::isLoopback);
  }
}
