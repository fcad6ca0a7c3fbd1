package io.ssyncd.source.pound;

import java.util.Optional;
import jnr.posix.POSIX;
import jnr.posix.POSIXFactory;
import jnr.posix.Passwd;

/**
 * Checks that the process behind a Pound socket runs as a trusted user, because any user can create
 * such a socket in {@code /tmp}. These users are trusted:
 *
 * <ul>
 *   <li>Root.
 *   <li>The user in ssyncd's configuration, if one is set.
 *   <li>If none is set, the daemon's own user and the user in pound.cfg.
 * </ul>
 */
final class TrustedPoundUsers {
  private static final POSIX POSIX = POSIXFactory.getPOSIX();

  private final Optional<String> user;
  private final FarmFile farm;

  TrustedPoundUsers(Optional<String> user, FarmFile farm) {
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
