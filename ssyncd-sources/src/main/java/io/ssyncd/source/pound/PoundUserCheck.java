package io.ssyncd.source.pound;

import java.util.Optional;
import jnr.posix.POSIX;
import jnr.posix.POSIXFactory;
import jnr.posix.Passwd;

/**
 * Checks that the process behind a Pound socket runs as a trusted user. The check is needed because
 * any user can create such a socket in {@code /tmp}. Root and the configured user are trusted. If
 * no user is configured, the daemon's own user and the user in pound.cfg take that user's place.
 */
final class PoundUserCheck {
  private static final POSIX POSIX = POSIXFactory.getPOSIX();

  private final Optional<String> user;
  private final FarmFile farm;

  PoundUserCheck(Optional<String> user, FarmFile farm) {
    this.user = user;
    this.farm = farm;
  }

  /**
   * Returns whether the user ID is trusted. Queries the user database on each call, because users
   * can be created while the daemon runs.
   */
  boolean isTrustedUid(int uid) {
    return uid == 0
        || expectedPoundUserName().filter(name -> isUidOf(uid, name)).isPresent()
        || (user.isEmpty() && uid == POSIX.getuid());
  }

  private Optional<String> expectedPoundUserName() {
    return user.or(farm::configuredPoundUser);
  }

  private static boolean isUidOf(int uid, String userName) {
    Passwd entry = POSIX.getpwnam(userName);
    return entry != null && uid == (int) entry.getUID();
  }

  String describeAllowedUsers() {
    return expectedPoundUserName()
        .map(name -> "root or " + name)
        .orElse("root or ssyncd's own user");
  }
}
