package example.reports;

import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.util.Assert;

/**
 * The settings of this instance's cluster member.
 *
 * @param members all members, including this one, each as {@code NAME=HOST:PORT}
 * @param tls the directory with {@code ca.crt}, {@code NAME.crt} and {@code NAME.key}
 * @param plainText whether members use neither encryption nor authentication
 */
@ConfigurationProperties("ssyncd")
record MemberProperties(
    String cluster,
    String name,
    List<String> members,
    Path directory,
    @Nullable Path tls,
    boolean plainText) {
  MemberProperties {
    Assert.hasText(name, "Set ssyncd.name to this instance's name in ssyncd.members.");
    Assert.notEmpty(members, "Set ssyncd.members to a list of NAME=HOST:PORT.");
    Assert.notNull(directory, "Set ssyncd.directory to this instance's own data directory.");
    Assert.isTrue(plainText == (tls == null), "Set either ssyncd.tls or ssyncd.plain-text=true.");
  }
}
