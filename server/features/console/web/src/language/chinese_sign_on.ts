// SPDX-License-Identifier: Apache-2.0
//
// The phrases of single sign-on and of one's own password.

export const CHINESE_SIGN_ON = {
  "Change your password": "修改我的密码",
  "Choose a new one. This ends your other sessions and watches.":
    "请设置新密码。你的其他会话和监听将随之结束。",
  "Current password": "当前密码",
  "Log in with {provider}": "通过 {provider} 登录",
  "Or as a local user:": "或使用本地用户：",
  "Single sign-on has failed": "单点登录失败",
  "This log-in was not begun in this tab.": "此次登录不是在本标签页发起的。",
  "Your password is changed": "密码已修改",
};
