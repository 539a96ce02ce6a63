// SPDX-License-Identifier: Apache-2.0

package dev.datum.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.Event;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import com.alibaba.nacos.api.naming.pojo.Instance;
import java.io.File;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.Scanner;

/** Runs the commands of tests/go/nacos/clients with nacos-client 1.4, 2.x or 3.x. */
public class JavaClient {
  private static final String GROUP = "DEFAULT_GROUP";

  private final ConfigService configs;
  private NamingService naming;

  JavaClient(ConfigService configs) {
    this.configs = configs;
  }

  /** Serves until the input ends. */
  public static void main(String[] arguments) throws Exception {
    new JavaClient(NacosFactory.createConfigService(options())).serve();
  }

  static void say(String kind, Object text) {
    byte[] bytes = Objects.toString(text, "").getBytes(UTF_8);
    System.out.println(kind + "\t" + HexFormat.of().formatHex(bytes));
  }

  private static Properties options() {
    Properties options = new Properties();
    options.put("serverAddr", System.getenv("NACOS_SERVERS"));
    options.put("username", System.getenv("NACOS_USER"));
    options.put("password", System.getenv("NACOS_PASSWORD"));
    return options;
  }

  void serve() throws ReflectiveOperationException {
    for (Scanner lines = new Scanner(System.in, UTF_8); lines.hasNextLine(); ) {
      List<String> words =
          Arrays.stream(lines.nextLine().split("\t"))
              .map(word -> new String(HexFormat.of().parseHex(word), UTF_8))
              .toList();
      try {
        say("ok", run(words));
      } catch (NacosException error) {
        say("error", error);
      }
    }
    System.exit(0);
  }

  private Object run(List<String> words) throws NacosException, ReflectiveOperationException {
    String name = words.get(1);
    switch (words.get(0)) {
      case "get":
        // Without a server, the read then returns null and not an old value. Other snapshots stay:
        // Spring reads again after a push, and needs them if the client is just reconnecting.
        deleteSnapshots(new File("nacos/config"), name);
        return configs.getConfig(name, GROUP, 10_000);
      case "publish":
        return configs.publishConfig(name, GROUP, words.get(2));
      case "cas":
        // Version 1.4 lacks this method, and must compile too.
        return ConfigService.class
            .getMethod("publishConfigCas", String.class, String.class, String.class, String.class)
            .invoke(configs, name, GROUP, words.get(2), words.get(3));
      case "remove":
        return configs.removeConfig(name, GROUP);
      case "listen":
        listen(name);
        return true;
      case "register":
        naming().registerInstance(name, persistent(words.get(2)));
        return true;
      case "deregister":
        naming().deregisterInstance(name, persistent(words.get(2)));
        return true;
      case "join":
        naming().registerInstance(name, words.get(2), 80);
        return true;
      case "leave":
        naming().deregisterInstance(name, words.get(2), 80);
        return true;
      case "subscribe":
        naming().subscribe(name, JavaClient::sayInstances);
        return true;
      default:
        throw new IllegalArgumentException("unknown command " + words);
    }
  }

  private static void deleteSnapshots(File folder, String dataId) {
    new File(folder, dataId).delete();
    File[] folders = folder.listFiles(File::isDirectory);
    for (File inner : Objects.requireNonNullElse(folders, new File[0])) {
      deleteSnapshots(inner, dataId);
    }
  }

  void listen(String dataId) throws NacosException {
    configs.addListener(
        dataId,
        GROUP,
        new AbstractListener() {
          @Override
          public void receiveConfigInfo(String content) {
            say("heard", content);
          }
        });
  }

  private NamingService naming() throws NacosException {
    if (naming == null) {
      naming = NacosFactory.createNamingService(options());
    }
    return naming;
  }

  private static Instance persistent(String address) {
    Instance instance = new Instance();
    instance.setIp(address);
    instance.setPort(80);
    instance.setEphemeral(false);
    return instance;
  }

  private static void sayInstances(Event event) {
    List<Instance> instances = ((NamingEvent) event).getInstances();
    say("instances", String.join(" ", instances.stream().map(Instance::getIp).sorted().toList()));
  }
}
