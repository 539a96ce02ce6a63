// SPDX-License-Identifier: Apache-2.0

package dev.datum.compat;

import com.alibaba.cloud.nacos.NacosConfigManager;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.cloud.context.scope.refresh.RefreshScopeRefreshedEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Runs the commands of tests/go/nacos/clients in a Spring application. A bean is the listener. */
@Configuration
@EnableAutoConfiguration
public class SpringClient {
  /** Spring makes this bean again after each change of the imported configuration. */
  public static class Settings {
    @Value("${value:}")
    private String value;

    /** Returns the content from which this bean was made. */
    public String asProperties() {
      return value.isEmpty() ? "" : "value=" + value;
    }
  }

  @Bean
  @RefreshScope
  Settings settings() {
    return new Settings();
  }

  /** Serves until the input ends. */
  public static void main(String[] arguments) throws Exception {
    ConfigurableApplicationContext context =
        SpringApplication.run(
            SpringClient.class,
            "--spring.config.import=nacos:heard.properties",
            "--spring.cloud.nacos.config.server-addr=" + System.getenv("NACOS_SERVERS"),
            "--spring.cloud.nacos.config.username=" + System.getenv("NACOS_USER"),
            "--spring.cloud.nacos.config.password=" + System.getenv("NACOS_PASSWORD"));
    Settings settings = context.getBean(Settings.class);
    new JavaClient(context.getBean(NacosConfigManager.class).getConfigService()) {
      @Override
      void listen(String dataId) {
        context.addApplicationListener(
            (ApplicationListener<?>)
                event -> {
                  if (event instanceof RefreshScopeRefreshedEvent) {
                    say("heard", settings.asProperties());
                  }
                });
        say("heard", settings.asProperties());
      }
    }.serve();
  }
}
