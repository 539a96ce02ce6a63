// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.Binding;
import dev.datum.client.config.Config;
import dev.datum.client.config.View;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.config.InstantiationAwareBeanPostProcessor;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MutablePropertySources;

/** Tries each view on new instances, and gives it to the application only if all of them bind. */
final class Refresher
    implements Datum,
        InstantiationAwareBeanPostProcessor,
        ApplicationListener<ContextRefreshedEvent>,
        DisposableBean {
  static final Log LOG = LogFactory.getLog(Datum.class);
  private static final long RETRY_MS = 5_000;

  private final ConfigurableApplicationContext context;
  private final ConfigurableEnvironment environment;
  // Null if the application imports nothing, as in its own tests.
  private final Imports imports;
  private final AtomicBoolean hasBegun = new AtomicBoolean();
  private final Thread connector = new Thread(this::keepConnecting, "datum-connect");
  private volatile PropertiesBeans beans;
  private volatile Settings settings;
  private volatile Config config;
  private volatile Binding<Settings> binding;

  Refresher(ConfigurableApplicationContext context) {
    this.context = context;
    environment = context.getEnvironment();
    imports = Documents.anchorsIn(environment).stream().map(a -> a.imports).findAny().orElse(null);
    connector.setDaemon(true);
  }

  @Override
  public Settings settings() {
    begin();
    if (settings == null) {
      throw new IllegalStateException("the properties do not bind. The log says why");
    }
    return settings;
  }

  /** This is the last moment to choose the cached view: Spring is about to bind its first bean. */
  @Override
  public Object postProcessBeforeInstantiation(Class<?> type, String name) {
    if (imports != null
        && !hasBegun.get()
        && AnnotationUtils.findAnnotation(type, ConfigurationProperties.class) != null) {
      begin();
    }
    return null;
  }

  /** Only a view with which the application has started is accepted, and saved in the cache. */
  @Override
  public void onApplicationEvent(ContextRefreshedEvent event) {
    if (event.getApplicationContext() != context || imports == null) {
      return;
    }
    begin();
    try {
      if (imports.first() == null || !connect()) {
        connector.start();
      }
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void destroy() throws InterruptedException {
    connector.interrupt();
    connector.join();
    if (config != null) {
      config.close();
    }
  }

  /** Spring ignores STALE and REFUSED in the health of the application, which still serves. */
  String status() {
    if (imports == null) {
      return "UNKNOWN";
    }
    if (binding == null || config.view().stale()) {
      return "STALE";
    }
    return binding.refusal().isPresent() ? "REFUSED" : "UP";
  }

  Map<String, Object> details() {
    Map<String, Object> details = new LinkedHashMap<>();
    details.put("revision", settings == null ? 0 : settings.revision());
    if (binding != null) {
      binding.refusal().map(Throwable::getMessage).ifPresent(why -> details.put("refusal", why));
    }
    return details;
  }

  private void begin() {
    if (hasBegun.getAndSet(true)) {
      return;
    }
    beans = new PropertiesBeans(context.getBeanFactory());
    try {
      if (imports == null || imports.first() == null) {
        settings = new Settings(0, null, beans.bind(copyOfSources()));
      } else {
        settings = imports.first().readOnce(this::read);
        settings.documents.putInto(environment.getPropertySources());
      }
    } catch (IOException | IllegalStateException error) {
      // Spring will fail at the same property, with its own report.
      LOG.warn(error.getMessage());
    }
  }

  private boolean connect() throws InterruptedException {
    try {
      config = imports.open();
    } catch (IOException error) {
      LOG.warn(error.getMessage());
      return false;
    }
    binding = config.bind(this::read, this::install);
    return true;
  }

  private void keepConnecting() {
    try {
      while (!connect()) {
        Thread.sleep(RETRY_MS);
      }
    } catch (InterruptedException closed) {
      Thread.currentThread().interrupt();
    }
  }

  private Settings read(View view) throws IOException {
    Documents before = settings == null ? null : settings.documents;
    Documents documents =
        new Documents(view, environment, before, before == null ? imports.cached() : null);
    if (before != null && before.content().equals(documents.content())) {
      return settings;
    }
    MutablePropertySources trial = copyOfSources();
    documents.putInto(trial);
    Settings next = new Settings(view.revision(), documents, beans.bind(trial));
    // The first settings came over another connection. A standby may not have them yet.
    boolean isOlder = before != null && view.stale() && view.revision() < settings.revision();
    return isOlder ? settings : next;
  }

  private void install(Settings next) {
    Settings before = settings;
    if (next == before) {
      return;
    }
    next.documents.putInto(environment.getPropertySources());
    settings = next;
    next.beans.forEach(
        (name, bound) ->
            beans.update(name, before == null ? Map.of() : before.beans.get(name).values(), bound));
    LOG.info("The properties are those of revision " + next.revision());
    try {
      context.publishEvent(next);
    } catch (RuntimeException error) {
      // The settings are in use, so this is no refusal.
      LOG.error("A listener has failed at revision " + next.revision(), error);
    }
  }

  private MutablePropertySources copyOfSources() {
    MutablePropertySources copy = new MutablePropertySources();
    // The attached source would answer with the values of the real environment.
    environment.getPropertySources().stream()
        .filter(one -> !ConfigurationPropertySources.isAttachedConfigurationPropertySource(one))
        .forEach(copy::addLast);
    return copy;
  }
}
