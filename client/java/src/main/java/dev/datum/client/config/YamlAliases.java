// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.yaml.snakeyaml.DumperOptions.ScalarStyle;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.nodes.Tag;

/** Writes YAML without aliases and merge keys. Jackson would take an alias for its name. */
final class YamlAliases {
  // Aliases can make a short text grow exponentially, or without end.
  private static final int NODES_MAX = 2_000_000;
  private static final int CHARACTERS_MAX = 32 << 20;
  private static final int DEPTH_MAX = 100;

  private final Yaml yaml = new Yaml(limits());
  private final Flaws flaws;
  private int nodes;
  private long characters;

  YamlAliases(Flaws flaws) {
    this.flaws = flaws;
  }

  /** SnakeYAML's own limits refuse ordinary files, such as one with 51 aliases. */
  static LoaderOptions limits() {
    LoaderOptions limits = new LoaderOptions();
    limits.setMaxAliasesForCollections(NODES_MAX);
    limits.setNestingDepthLimit(DEPTH_MAX);
    limits.setCodePointLimit(CHARACTERS_MAX);
    return limits;
  }

  /** Returns the documents that are not empty. Throws YAMLException if the text is not valid. */
  List<String> resolve(String text) throws IOException {
    List<String> documents = new ArrayList<>();
    for (Node document : yaml.composeAll(new StringReader(text))) {
      if (!Tag.NULL.equals(document.getTag())) {
        documents.add(textOf(copy(document, 0)));
      }
    }
    return documents;
  }

  private String textOf(Node node) {
    StringWriter text = new StringWriter();
    yaml.serialize(node, text);
    return text.toString();
  }

  private Node copy(Node node, int depth) throws IOException {
    characters += node instanceof ScalarNode text ? text.getValue().length() : 0;
    if (++nodes > NODES_MAX || depth > DEPTH_MAX || characters > CHARACTERS_MAX) {
      throw new YAMLException("its aliases make it too large");
    }
    if (Tag.NULL.equals(node.getTag())) {
      // Jackson takes "Null" and "NULL" for text.
      return new ScalarNode(Tag.NULL, "null", null, null, ScalarStyle.PLAIN);
    }
    if (node instanceof ScalarNode scalar) {
      return new ScalarNode(node.getTag(), scalar.getValue(), null, null, scalar.getScalarStyle());
    }
    if (node instanceof SequenceNode sequence) {
      List<Node> items = new ArrayList<>();
      for (Node item : sequence.getValue()) {
        items.add(copy(item, depth + 1));
      }
      return new SequenceNode(node.getTag(), items, sequence.getFlowStyle());
    }
    MappingNode mapping = (MappingNode) node;
    Map<String, NodeTuple> fields = new LinkedHashMap<>();
    Set<String> own = new HashSet<>();
    for (NodeTuple field : mapping.getValue()) {
      if (Tag.MERGE.equals(field.getKeyNode().getTag())) {
        merge(copy(field.getValueNode(), depth + 1), fields);
      } else {
        flaws.path.addLast(nameOf(field));
        Node value = copy(field.getValueNode(), depth + 1);
        if (!own.add(nameOf(field))) {
          flaws.foundRepeat(textOf(value).equals(textOf(fields.get(nameOf(field)).getValueNode())));
        }
        flaws.path.removeLast();
        characters += nameOf(field).length();
        Node key = new ScalarNode(Tag.STR, nameOf(field), null, null, ScalarStyle.DOUBLE_QUOTED);
        fields.put(nameOf(field), new NodeTuple(key, value));
      }
    }
    return new MappingNode(node.getTag(), new ArrayList<>(fields.values()), mapping.getFlowStyle());
  }

  private static void merge(Node from, Map<String, NodeTuple> fields) {
    for (Node source : from instanceof SequenceNode list ? list.getValue() : List.of(from)) {
      if (!(source instanceof MappingNode mapping)) {
        throw new YAMLException("only mappings can be merged");
      }
      mapping.getValue().forEach(field -> fields.putIfAbsent(nameOf(field), field));
    }
  }

  private static String nameOf(NodeTuple field) {
    if (field.getKeyNode() instanceof ScalarNode key) {
      return key.getValue();
    }
    throw new YAMLException("a key is a list or a mapping");
  }
}
