package io.ssyncd.daemon.control.api;

import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalLookupService;
import jdk.net.ExtendedSocketOptions;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The identity and permissions of a control socket client. The kernel supplies the identity, so a
 * client cannot forge it. {@link ControlAccessRole#allowsCommand} decides which commands are
 * allowed, and {@link SecretRedactor} decides which session keys are visible.
 *
 * @param user the user name, or the numeric ID if the user has no name
 * @param role the role of the socket that the client used; root and the daemon's user always get
 *     the highest role, because they could read the daemon's memory anyway
 */
public record ControlClientCredentials(String user, ControlAccessRole role) {
  /**
   * The credentials of an unidentified client, which has read-only access and may not see secret
   * session keys.
   */
  public static final ControlClientCredentials ANONYMOUS =
      new ControlClientCredentials("nobody", ControlAccessRole.VIEWERS);

  /** Names the users who may see secret session keys, for error messages. */
  public static final String SECRET_READERS_TEXT =
      "root, the daemon's user and the group in control.secrets";

  private static final Logger log = LoggerFactory.getLogger(ControlClientCredentials.class);

  /** The root user, cached because a lookup through a directory service can be slow. */
  private static volatile @Nullable UserPrincipal root;

  /** Returns the credentials of the peer of a Unix socket connection (SO_PEERCRED, see unix(7)). */
  public static ControlClientCredentials fromSocketPeer(
      SocketChannel channel, ControlAccessRole socketRole) throws IOException {
    String name = channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName();
    return new ControlClientCredentials(
        name, isRootOrDaemonUser(name) ? ControlAccessRole.SECRETS : socketRole);
  }

  /**
   * Returns whether the client is root or the daemon's own user, as opposed to a member of an
   * authorized group.
   */
  public boolean isRootOrDaemonUser() {
    return role == ControlAccessRole.SECRETS && isRootOrDaemonUser(user);
  }

  private static boolean isRootOrDaemonUser(String name) {
    UserPrincipalLookupService users = FileSystems.getDefault().getUserPrincipalLookupService();
    try {
      UserPrincipal user = users.lookupPrincipalByName(name);
      if (user.equals(Files.getOwner(Path.of("/proc/self")))) {
        return true;
      }
      UserPrincipal known = root;
      if (known == null) {
        known = users.lookupPrincipalByName("0");
        root = known;
      }
      return user.equals(known);
    } catch (IOException e) {
      log.warn(
          "Cannot check whether user {} is root or the daemon's user, so ssyncd treats that user as"
              + " unprivileged: {}",
          UntrustedText.quote(name),
          ErrorText.describe(e));
      return false;
    }
  }

  /**
   * Checks that the control client may add sessions, as an import or a snapshot restore does.
   *
   * <p>Session keys can be passwords. A client that may add sessions could test a guessed password
   * by adding it as a key: if the session count does not grow, the key already existed.
   *
   * @throws NotPermittedException if the cluster holds secret keys that this client may not see
   */
  public void requirePermissionToAddSessions(SyncNode node) throws NotPermittedException {
    SecretRedactor redactor =
        new SecretRedactor(
            node::isSecret,
            RecordJsonConverter.forNode(node),
            canSeeSecrets(),
            /* reveal= */ false);
    if (redactor.containsSecretsHiddenFromClient(node.table())) {
      throw new NotPermittedException(
          "this cluster holds session keys that may be passwords, or map entries, so only "
              + SECRET_READERS_TEXT
              + " may add sessions");
    }
  }

  public boolean canSeeSecrets() {
    return role == ControlAccessRole.SECRETS;
  }
}
