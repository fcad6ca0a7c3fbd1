package io.ssyncd.daemon.pair;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.Identity;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.TreeMap;

/**
 * Implements {@code ssyncd -M}, which starts a new single-member cluster that a second host can
 * join as a backup. If this host belonged to a cluster before, its data is kept. The new cluster
 * gets a new random name, so that members of the previous cluster are rejected.
 */
final class PairModeMasterStartup {
  private static final int ID_BYTES = 6;

  private PairModeMasterStartup() {}

  static Settings prepareNewCluster(PairModeMemberConfig memberConfig)
      throws PairModeStartupException {
    String cluster = randomClusterName();
    String name =
        memberConfig.identity().map(Identity::member).orElseGet(LocalHostInfo::defaultMemberName);
    Settings settings = memberConfig.settingsForNewCluster(cluster, name);
    memberConfig
        .savedOptions()
        .withMembers(new TreeMap<>())
        .write(memberConfig.options().dataDir());
    return settings;
  }

  private static String randomClusterName() {
    byte[] id = new byte[ID_BYTES];
    new SecureRandom().nextBytes(id);
    return "pair-" + HexFormat.of().formatHex(id);
  }
}
