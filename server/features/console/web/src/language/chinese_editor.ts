// SPDX-License-Identifier: Apache-2.0
//
// CodeMirror's own phrases in Chinese.

export const CHINESE_EDITOR = {
  "$ unchanged lines": "$ 行未变更",
  "Control character": "控制字符",
  Diagnostics: "语法问题",
  Find: "查找",
  "Go to line": "跳转到行",
  "No diagnostics": "没有语法问题",
  Replace: "替换",
  all: "全部",
  "by word": "全词匹配",
  close: "关闭",
  go: "跳转",
  "match case": "区分大小写",
  next: "下一个",
  previous: "上一个",
  regexp: "正则表达式",
  replace: "替换",
  "replace all": "全部替换",
};
