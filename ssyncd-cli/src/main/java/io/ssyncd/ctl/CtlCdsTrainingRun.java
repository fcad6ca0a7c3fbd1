package io.ssyncd.ctl;

import io.ssyncd.log.concurrent.Threads;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Runs the most common commands against a fake daemon so that the JVM records which classes they
 * load. {@code lib/archive.sh} uses this run to build the class data sharing (CDS) archive that
 * speeds up the start of ssyncdctl. Other classes are still loaded from the jars.
 */
final class CtlCdsTrainingRun {
  private static final List<String> TRAINING_COMMANDS =
      List.of(
          "status",
          "-o json status",
          "health",
          "members",
          "count http",
          "show http",
          "show mode",
          "write http",
          "start http shop");

  private static final String STATUS =
      "{'version':1,'node':'lb1','role':'leader','state':'INGESTING','stateSince':'2026-01-01T00:00:00.123Z','leader':'lb1','term':3,'epoch':88,'quorum':true,'inSync':true,'commitIndex':912,'appliedIndex':912,'digest':'9f','members':[{'name':'lb1','address':'10.0.0.1:7777','role':'leader','reachable':true,'appliedIndex':912,'lagEntries':0,'lagMs':0,'clockOffsetMs':0.4}],'sessions':{'http':{'shop':1000},'recent':{'T1':12}},'sources':[{'kind':'http','scope':'shop','connected':true,'started':true,'ingesting':true,'events':5}],'sinks':[{'kind':'http','scope':'shop','state':'VERIFIED','lastWrite':'2026-01-01T00:00:00Z','lastReport':[{'kind':'http','scope':'shop','applied':1,'unchanged':2,'removed':0,'refused':0,'mismatched':0,'extra':0}]}],'keepalived':{'track':100,'trackWhy':'ready','vip':'here','instances':{'VI':'MASTER'}},'materialise':{'sinks':[]},'warnings':[{'code':'two-nodes','text':'two"
          + " members'}],'mode':'master'}";

  private static final String ITEM =
      "{'item':{'kind':'http','scope':'shop','listener':0,'service':0,'key':'k','name':'0a','address':'10.0.0.9','lastAccessMs':1000,'count':1,'services':[{'listener':0,'service':0,'count':1}]}}\n";

  private CtlCdsTrainingRun() {}

  /** The arguments are ignored. */
  public static void main(String[] args) throws IOException {
    run(new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8));
  }

  static void run(PrintStream output) throws IOException {
    Path dir = Files.createTempDirectory("ssyncdctl");
    Path socket = dir.resolve("s");
    try (ServerSocketChannel daemon = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      daemon.bind(UnixDomainSocketAddress.of(socket));
      Threads.startDaemon("daemon", () -> serveCannedResponses(daemon));
      for (String line : TRAINING_COMMANDS) {
        Stream<String> all =
            Stream.concat(Stream.of("--socket", socket.toString()), Stream.of(line.split(" ")));
        Main.run(output, output, all.toArray(String[]::new));
      }
    } finally {
      Files.deleteIfExists(socket);
      Files.delete(dir);
    }
  }

  private static void serveCannedResponses(ServerSocketChannel daemon) {
    while (true) {
      try (SocketChannel client = daemon.accept()) {
        String request =
            new BufferedReader(Channels.newReader(client, StandardCharsets.UTF_8)).readLine();
        boolean streamsItems = request.contains("\"show\"") || request.contains("\"count\"");
        String reply = (streamsItems ? ITEM : "") + "{'exit':0,'result':" + STATUS + "}\n";
        OutputStream out = Channels.newOutputStream(client);
        out.write(reply.replace('\'', '"').getBytes(StandardCharsets.UTF_8));
      } catch (ClosedChannelException e) {
        return;
      } catch (IOException e) {
        throw new AssertionError("I/O failed on the temporary socket for class-data training", e);
      }
    }
  }
}
