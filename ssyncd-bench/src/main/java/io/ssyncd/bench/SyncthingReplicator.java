package io.ssyncd.bench;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Three Syncthing devices that share one folder, with a watcher delay of 1 s. All features that
 * contact other hosts are disabled, and the devices run in a network namespace that has only a
 * loopback interface. The web interface is off. The other settings are Syncthing's defaults.
 */
final class SyncthingReplicator implements DirectoryReplicator {
  private static final Map<String, String> OFFLINE_OPTIONS =
      Map.of(
          "globalAnnounceEnabled", "false",
          "localAnnounceEnabled", "false",
          "relaysEnabled", "false",
          "natEnabled", "false",
          "stunKeepaliveStartS", "0",
          "urAccepted", "-1",
          "crashReportingEnabled", "false",
          "autoUpgradeIntervalH", "0",
          "startBrowser", "false");

  private final Path directory;
  private final DirectoryTrees trees;
  private final NetworkNamespace namespace;
  private final Thread onShutdown = new Thread(this::deleteNamespace, "delete-namespace");
  private final Map<Integer, MeasuredProcess> processes = new HashMap<>();

  SyncthingReplicator(Path directory, DirectoryTrees trees)
      throws IOException, InterruptedException {
    this.directory = Files.createDirectories(directory);
    this.trees = trees;
    namespace = NetworkNamespace.create();
    Runtime.getRuntime().addShutdownHook(onShutdown);
    List<String> ids = new ArrayList<>();
    for (int member = 0; member < writers(); member++) {
      namespace.run("syncthing", "generate", "--home=" + home(member), "--no-default-folder");
      ids.add(find(Files.readString(configFile(member)), "(?<=<device id=\")[A-Z0-9-]+"));
    }
    for (int member = 0; member < writers(); member++) {
      configure(member, ids);
    }
  }

  private Path home(int member) {
    return directory.resolve("device" + member);
  }

  private Path configFile(int member) {
    return home(member).resolve("config.xml");
  }

  private static String address(int member) {
    return "tcp://127.0.0.1:" + (22001 + member);
  }

  /** Edits the generated file. Its templates for new folders and devices hold the defaults. */
  private void configure(int member, List<String> ids) throws IOException {
    String xml = Files.readString(configFile(member));
    for (Map.Entry<String, String> option : OFFLINE_OPTIONS.entrySet()) {
      xml = replace(xml, "(?<=<" + option.getKey() + ">)[^<]*", option.getValue());
    }
    xml = replace(xml, "(?<=<listenAddress>)[^<]*", address(member));
    xml = replace(xml, "<gui enabled=\"true\"", "<gui enabled=\"false\"");

    String template = find(xml, "<device id=\"\".*?</device>");
    StringBuilder devices = new StringBuilder();
    StringBuilder sharedWith = new StringBuilder();
    for (int i = 0; i < ids.size(); i++) {
      String id = "id=\"" + ids.get(i) + "\"";
      devices.append(replace(replace(template, "id=\"\"", id), "dynamic", address(i)));
      sharedWith.append("<device ").append(id).append("></device>");
    }
    String folder = find(xml, "<folder id=\"\".*?</folder>");
    folder = replace(folder, "id=\"\"", "id=\"bench\"");
    folder = replace(folder, "(?<= path=\")[^\"]*", trees.root(member).toString());
    folder = replace(folder, "(?<=fsWatcherDelayS=\")[^\"]*", "1");
    folder = replace(folder, "<device .*?</device>", sharedWith.toString());
    Files.writeString(configFile(member), replace(xml, "<device .*?</device>", folder + devices));
    Files.writeString(trees.root(member).resolve(".stignore"), "/.ssyncd\n");
  }

  private static Matcher match(String xml, String regex) throws IOException {
    Matcher matcher = Pattern.compile(regex, Pattern.DOTALL).matcher(xml);
    if (!matcher.find()) {
      throw new IOException(
          "Syncthing's configuration does not match " + regex + ". Use Syncthing 1.19.");
    }
    return matcher;
  }

  private static String find(String xml, String regex) throws IOException {
    return match(xml, regex).group();
  }

  private static String replace(String xml, String regex, String text) throws IOException {
    return match(xml, regex).replaceFirst(Matcher.quoteReplacement(text));
  }

  @Override
  public void start(int member) throws IOException {
    List<String> command = new ArrayList<>(List.of("ip", "netns", "exec", namespace.name()));
    // STMONITORED omits the monitor process, which would only restart Syncthing after a crash.
    command.addAll(List.of("env", "STMONITORED=1", "syncthing", "serve", "--no-upgrade"));
    command.add("--home=" + home(member));
    processes.put(member, new MeasuredProcess(command, home(member).resolve("output.log")));
  }

  @Override
  public void stop(int member) {
    Objects.requireNonNull(processes.get(member)).terminate();
  }

  @Override
  public long pid(int member) throws IOException {
    MeasuredProcess process = Objects.requireNonNull(processes.get(member));
    process.requireAlive();
    return process.pid();
  }

  /** Also removes Syncthing's files from the trees, because other products may use them next. */
  @Override
  public void close() throws IOException {
    processes.values().forEach(MeasuredProcess::close);
    Runtime.getRuntime().removeShutdownHook(onShutdown);
    deleteNamespace();
    for (int member = 0; member < writers(); member++) {
      Files.deleteIfExists(trees.root(member).resolve(".stignore"));
      Files.deleteIfExists(trees.root(member).resolve(".stfolder"));
    }
  }

  private void deleteNamespace() {
    try {
      namespace.close();
    } catch (IOException | InterruptedException e) {
      throw new IllegalStateException("Cannot delete the namespace " + namespace.name() + ".", e);
    }
  }
}
