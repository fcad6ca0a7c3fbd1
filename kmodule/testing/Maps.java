// SPDX-License-Identifier: GPL-2.0-only
import io.ssyncd.session.Bytes;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.Flow;
import io.ssyncd.source.nft.HostMaps;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NetfilterEvents;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.nft.Refusal;
import io.ssyncd.source.nft.Refusal.Why;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Says, as the Test Anything Protocol has it, what this kernel makes of the product's writes. */
final class Maps {
  private static final String CLIENTS = "inet shop clients";
  private static final long MINUTE = 60_000;

  private static long began;
  private static int checks;
  private static int failed;

  public static void main(String... args) throws Exception {
    nft("add table inet shop");
    nft("add map " + CLIENTS + " { type ipv4_addr : mark; flags timeout; timeout 10m; size 3; }");
    try (NftMaps maps = HostMaps.open()) {
      MapShape map = maps.find(CLIENTS).orElseThrow();
      is("the map is known", maps.all(), List.of(map));
      times(maps, map);
      refusals(maps, map);
      nft("delete map " + CLIENTS);
      nft("add map " + CLIENTS + " { type ipv4_addr : mark; flags timeout; timeout 10m; }");
      MapShape anew = maps.find(CLIENTS).orElseThrow();
      is("one that was made anew is another", anew.identity().equals(map.identity()), false);
      many(maps, anew);
      flows();
    }
    System.out.println("1.." + checks);
    System.exit(failed == 0 ? 0 : 1);
  }

  private static void times(NftMaps maps, MapShape map) throws IOException {
    began = System.currentTimeMillis();
    Element second = element(2, 7, 0, 9);
    is("what is new is added", maps.write(map, List.of(), List.of(element(1, 1, 0, 5), second)), List.of());
    has("with the time that is left", maps, map, element(1, 1, 0, 5), second);
    change("other data", maps, map, element(1, 2, 0, 5), second);
    change("a later end", maps, map, element(1, 2, 0, 8), second);
    change("an earlier end", maps, map, element(1, 2, 0, 3), second);
    change("its own timeout", maps, map, element(1, 2, 60, 50), second);
    change("the map's again", maps, map, element(1, 2, 0, 4), second);
  }

  private static void change(String what, NftMaps maps, MapShape map, Element to, Element... others)
      throws IOException {
    List<Refusal> refused = maps.write(map, List.of(to.key()), List.of(to));
    is("deleted and added: " + what, refused, List.of());
    Element[] all = Stream.concat(Stream.of(to), Stream.of(others)).toArray(Element[]::new);
    has(what + ": there", maps, map, all);
  }

  private static void refusals(NftMaps maps, MapShape map) throws IOException {
    Element first = element(1, 2, 0, 4);
    Element second = element(2, 7, 0, 9);
    Element third = element(3, 1, 0, 5);
    Element fourth = element(4, 1, 0, 5);
    refuses("the same again", Why.THERE, second, maps.write(map, List.of(), List.of(third, second)));
    Element other = element(2, 8, 0, 9);
    refuses("other data", Why.THERE, other, maps.write(map, List.of(), List.of(third, other)));
    List<Bytes> keys = List.of(first.key(), third.key());
    refuses("to delete what is not there", Why.GONE, third, maps.write(map, keys, List.of(fourth)));
    refuses("more than its size", Why.FULL, fourth, maps.write(map, List.of(), List.of(third, fourth)));
    has("nothing of that was done", maps, map, first, second);
    is("the last place is taken", maps.write(map, List.of(), List.of(third)), List.of());
    change("when it is full", maps, map, element(3, 9, 0, 6), first, second);
    is("who is asked for and not there", maps.get(map, List.of(fourth.key())), List.of());
  }

  private static void many(NftMaps maps, MapShape map) throws IOException {
    began = System.currentTimeMillis();
    Element[] all =
        IntStream.range(0, 5_000).mapToObj(i -> element(i, i, 0, 9)).toArray(Element[]::new);
    is("5,000 at once", maps.write(map, List.of(), List.of(all)), List.of());
    has("are all there", maps, map, all);
  }

  /** Packets are sent until one is heard of: when the listener begins is not told. */
  private static void flows() throws Exception {
    nft("add chain inet shop in { type filter hook input priority 0; }");
    nft("add rule inet shop in ct state new");
    CompletableFuture<Object> heard = new CompletableFuture<>();
    NetfilterEvents.Listener listener =
        new NetfilterEvents.Listener() {
          @Override
          public void newFlow(Flow flow) {
            heard.complete(flow.destinationPort());
          }

          @Override
          public void rulesChanged() {}

          @Override
          public void eventsLost() {}

          @Override
          public void unavailable(String why) {
            heard.complete(why);
          }
        };
    try (NetfilterEvents unused = new NetfilterEvents(listener)) {
      for (int i = 0; i < 100 && !heard.isDone(); i++) {
        try (DatagramSocket socket = new DatagramSocket()) {
          socket.send(new DatagramPacket(new byte[1], 1, InetAddress.getLoopbackAddress(), 9));
        }
        heard.copy().completeOnTimeout("", 100, TimeUnit.MILLISECONDS).join();
      }
      is("a new flow is heard of", heard.getNow("nothing"), 9);
    }
  }

  /** Of a client, for so many minutes. */
  private static Element element(int client, int mark, int timeout, int left) {
    ByteBuffer data = ByteBuffer.allocate(4).order(ByteOrder.nativeOrder()).putInt(mark);
    Bytes key = Bytes.of(ByteBuffer.allocate(4).putInt(0x0a000000 + client).array());
    return new Element(key, Bytes.of(data.array()), timeout * MINUTE, began + left * MINUTE);
  }

  /** These alone, and none with an end that is farther off than the calls took. */
  private static void has(String name, NftMaps maps, MapShape map, Element... expected)
      throws IOException {
    List<Element> listed = new ArrayList<>();
    maps.list(map, listed::add);
    Map<Bytes, Element> there =
        listed.stream().collect(Collectors.toMap(Element::key, each -> each));
    long passed = System.currentTimeMillis() - began + 20;
    int right = 0;
    for (Element each : expected) {
      Element found = there.get(each.key());
      if (found != null
          && found.data().equals(each.data())
          && found.timeoutMs() == each.timeoutMs()
          && Math.abs(found.endMs() - each.endMs()) <= passed) {
        right++;
      }
    }
    is(name, right + " of " + there.size(), expected.length + " of " + expected.length);
  }

  private static void refuses(String name, Why why, Element element, List<Refusal> refused) {
    is("refused: " + name, refused, List.of(new Refusal(element.key(), why)));
  }

  private static void is(String name, Object is, Object should) {
    checks++;
    if (is.equals(should)) {
      System.out.println("ok " + checks + " - " + name);
    } else {
      failed++;
      System.out.println("not ok " + checks + " - " + name);
      System.out.println("#   is:     " + is);
      System.out.println("#   should: " + should);
    }
  }

  private static void nft(String command) throws IOException, InterruptedException {
    int exit = new ProcessBuilder("nft", command).inheritIO().start().waitFor();
    if (exit != 0) {
      throw new IOException("nft " + command + " ended with " + exit);
    }
  }
}
