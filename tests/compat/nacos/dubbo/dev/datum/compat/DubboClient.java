// SPDX-License-Identifier: Apache-2.0

package dev.datum.compat;

import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

/** A Dubbo application. The arguments are "provider" or "consumer", and a port. */
public class DubboClient {
  /** The service. */
  public interface Who {
    /** Returns the provider's port. */
    String who();
  }

  /** Serves until the input ends. The registry also has Dubbo's configurations and metadata. */
  public static void main(String[] arguments) throws Exception {
    String servers = System.getenv("NACOS_SERVERS").replaceFirst(",", "?backup=");
    RegistryConfig registry = new RegistryConfig("nacos://" + servers);
    registry.setUsername(System.getenv("NACOS_USER"));
    registry.setPassword(System.getenv("NACOS_PASSWORD"));
    ApplicationConfig application = new ApplicationConfig(arguments[0]);
    application.setQosEnable(false);
    DubboBootstrap dubbo = DubboBootstrap.getInstance().application(application).registry(registry);
    if (arguments[0].equals("consumer")) {
      ReferenceConfig<Who> reference = new ReferenceConfig<>();
      reference.setInterface(Who.class);
      // A retry would hide a failed call.
      reference.setRetries(0);
      reference.setTimeout(30_000);
      dubbo.reference(reference).start();
      Calls.repeat(reference.get()::who);
    }
    ServiceConfig<Who> service = new ServiceConfig<>();
    service.setInterface(Who.class);
    service.setRef(() -> arguments[1]);
    dubbo.protocol(new ProtocolConfig("dubbo", Integer.parseInt(arguments[1])));
    dubbo.service(service).start();
    Calls.report();
  }
}
