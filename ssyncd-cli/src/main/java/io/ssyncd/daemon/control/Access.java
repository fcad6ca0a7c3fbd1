package io.ssyncd.daemon.control;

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
 * Who asks, as the kernel says it, and what that allows: nobody can claim to be another. Which
 * verbs is for {@link Role#mayUse} to say, which keys for {@link Masked}.
 *
 * @param user a name, or a number where it has none
 * @param role that of the socket; root and the user whose process this is, who could read the
 *     daemon's memory as well, have the highest by every socket
 */
public record Access(String user, Role role) {
  /** Somebody of whom nothing is known, and who is told no secrets. */
  static final Access NOBODY = new Access("nobody", Role.VIEWERS);

  /** Who may see secrets, in words. */
  static final String SEE_SECRETS = "root, the daemon's user and the group in control.secrets";

  private static final Logger log = LoggerFactory.getLogger(Access.class);

  /** Looked up once: where a directory service is asked for this name, that can take long. */
  private static volatile @Nullable UserPrincipal root;

  /** Who connected a channel of a Unix socket (SO_PEERCRED, unix(7)). */
  static Access of(SocketChannel channel, Role socket) throws IOException {
    String name = channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName();
    return new Access(name, isOwner(name) ? Role.SECRETS : socket);
  }

  /** Whether it is root or the user whose process this is, and not somebody of a group. */
  public boolean isOwner() {
    return role == Role.SECRETS && isOwner(user);
  }

  private static boolean isOwner(String name) {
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
          Shown.text(name),
          ErrorText.of(e));
      return false;
    }
  }

  /**
   * To be asked before sessions are added that somebody brings: whoever counts them then knows
   * which were there before.
   *
   * @throws NotPermittedException if there are secrets that he may not see
   */
  public void requireMayAdd(SyncNode to) throws NotPermittedException {
    if (Masked.withoutRevealing(to::isSecret, SessionJson.on(to), this).withholdsAny(to.table())) {
      throw new NotPermittedException(
          "some session keys in this cluster may be passwords, so only "
              + SEE_SECRETS
              + " may add sessions");
    }
  }

  /** Whether keys that are secrets may be seen, and compared with others. */
  boolean seesSecrets() {
    return role == Role.SECRETS;
  }
}
