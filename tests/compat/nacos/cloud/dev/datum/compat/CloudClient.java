// SPDX-License-Identifier: Apache-2.0

package dev.datum.compat;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestTemplate;

/** A Spring Cloud application. The arguments are "provider" or "consumer", and a port. */
@Configuration
@EnableAutoConfiguration
@RestController
public class CloudClient {
  @Value("${server.port}")
  private String port;

  @GetMapping("/who")
  String who() {
    return port;
  }

  @Bean
  @LoadBalanced
  RestTemplate template() {
    return new RestTemplate();
  }

  /** Serves until the input ends. */
  public static void main(String[] arguments) throws Exception {
    ConfigurableApplicationContext context =
        SpringApplication.run(
            CloudClient.class,
            "--spring.application.name=" + arguments[0],
            "--server.port=" + arguments[1],
            // The cache would hide a list that is empty for less than 35 s.
            "--spring.cloud.loadbalancer.cache.enabled=false",
            "--spring.cloud.nacos.server-addr=" + System.getenv("NACOS_SERVERS"),
            "--spring.cloud.nacos.username=" + System.getenv("NACOS_USER"),
            "--spring.cloud.nacos.password=" + System.getenv("NACOS_PASSWORD"));
    if (arguments[0].equals("consumer")) {
      RestTemplate template = context.getBean(RestTemplate.class);
      Calls.repeat(() -> template.getForObject("http://provider/who", String.class));
    }
    Calls.report();
  }
}
