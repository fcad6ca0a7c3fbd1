package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A release's example files for HAProxy, with all paths moved to the directory of an {@link
 * HaproxyProcess}. That directory is the chroot, so running the example requires root.
 *
 * @param config the text of haproxy.cfg
 * @param ssyncdSection the {@code haproxy} section of haproxy-tables.conf
 */
public record HaproxyExample(Path directory, String config, String ssyncdSection) {
  private static final String LUA_FILE = "ssyncd-wait.lua";
  private static final Pattern SECTION = Pattern.compile("(?ms)^  (haproxy \\{$.*?^  })$");

  /**
   * Reads the examples and prepares the directory as their release's guide says. Does not write
   * haproxy.cfg.
   *
   * @param directory an absolute path
   */
  public static HaproxyExample install(Path examples, Path directory) throws IOException {
    return install(examples, "haproxy.cfg", "haproxy-tables.conf", directory);
  }

  /** Like {@link #install(Path, Path)}, for another pair of example files. */
  public static HaproxyExample install(
      Path examples, String haproxyFile, String ssyncdFile, Path directory) throws IOException {
    Files.createDirectories(directory);
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    String config = relocate(Files.readString(examples.resolve(haproxyFile)), directory);
    Matcher section = SECTION.matcher(Files.readString(examples.resolve(ssyncdFile)));
    if (!section.find()) {
      throw new IllegalStateException(ssyncdFile + " has no haproxy section.");
    }
    if (config.contains(LUA_FILE)) {
      Files.copy(
          examples.resolve(LUA_FILE),
          directory.resolve(LUA_FILE),
          StandardCopyOption.REPLACE_EXISTING);
    }
    if (!hasBindPrefix(config)) {
      linkChrootToItself(directory);
    }
    return new HaproxyExample(
        directory,
        replace(config, "log /dev/log local0", "log stderr local0 notice"),
        relocate(section.group(1), directory));
  }

  private static String relocate(String text, Path directory) {
    return replace(text, "/var/lib/haproxy", directory.toString())
        .replace("/run/haproxy/admin.sock", directory + "/stats.sock")
        .replace("/etc/haproxy/", directory + "/");
  }

  private static boolean hasBindPrefix(String config) {
    return config.contains("unix-bind prefix");
  }

  /**
   * Makes the peer socket's path valid inside the chroot, as the guide of 1.1.0 does. The link is
   * relative, so that it does not point to the host's root directory while the test deletes its
   * files.
   */
  private static void linkChrootToItself(Path chroot) throws IOException {
    Path link = chroot;
    Path parent = chroot;
    for (Path name : chroot) {
      parent = Files.createDirectories(link);
      Files.setPosixFilePermissions(parent, PosixFilePermissions.fromString("rwxr-xr-x"));
      link = parent.resolve(name);
    }
    Files.createSymbolicLink(link, parent.relativize(chroot));
  }

  /** Returns the copy of the Lua file that HAProxy loads. */
  public Path luaFile() {
    return directory.resolve(LUA_FILE);
  }

  /**
   * Returns haproxy.cfg for {@link HaproxyProcess#visit}. Clients and servers use Unix sockets, and
   * HAProxy itself plays web1, web2 and web3.
   */
  public String configWithoutNetwork() {
    String prefix = hasBindPrefix(config) ? "" : directory.toString();
    String text = replace(config, "bind :80\n", "bind " + prefix + "/clients.sock\n");
    StringBuilder servers = new StringBuilder();
    for (int i = 1; i <= 3; i++) {
      text = replace(text, "10.1.0.1" + i + ":8080", "/web" + i + ".sock");
      servers.append(
          """
          frontend web%1$d
              bind %2$s/web%1$d.sock user haproxy
              http-request return status 200 hdr backend web%1$d hdr client %%[hdr(x-forwarded-for)]
          """
              .formatted(i, prefix));
    }
    return replace(text, "\nglobal\n", "\nglobal\n    maxconn 500\n") + servers;
  }

  /** Replaces all occurrences, and throws if a change to the example has left none. */
  public static String replace(String text, String oldText, String newText) {
    if (!text.contains(oldText)) {
      throw new IllegalStateException("The HAProxy example does not contain " + oldText.strip());
    }
    return text.replace(oldText, newText);
  }
}
