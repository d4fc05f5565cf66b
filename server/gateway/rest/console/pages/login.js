// Logging in with a token or a password.
import { connection, logIn } from "../core/connection.js";
import { basicAuthorization } from "../core/credentials.js";
import { actionForm, field, input } from "../ui/actions.js";
import { code, heading, make, notice, remark, text } from "../ui/dom.js";

/**
 * Any other page stays where it is, so that a shared link survives the login.
 * @param {string} authorization
 */
async function submit(authorization) {
  await logIn(authorization);
  if (location.hash.startsWith("#/login")) location.hash = "#/";
  return "Logged in.";
}

function tokenForm() {
  const token = input({
    type: "password",
    required: true,
    pattern: " *[!-~]+ *",
    title: "A token has no spaces or special characters",
  });
  return actionForm("Log in with token", () => submit("Bearer " + token.value.trim()), field("Token", token));
}

function passwordForm() {
  const user = input({ required: true, autocomplete: "username" });
  const password = input({ type: "password", required: true, autocomplete: "current-password" });
  return actionForm(
    "Log in with password",
    () => submit(basicAuthorization(user.value.trim(), password.value)),
    field("User", user),
    field("Password", password),
  );
}

export function loginPage() {
  if (!connection.identity?.closed)
    return [heading("Log in"), notice("neutral", "Access control is disabled, so no login is needed.")];
  return make(
    "div",
    { class: "login" },
    heading("Log in"),
    connection.loginError && notice("bad", "You were logged out: ", text(connection.loginError)),
    !isSecureContext &&
      notice("warn", "This connection does not use TLS, so your token or password crosses the network in clear text."),
    make(
      "div",
      { class: "card" },
      tokenForm(),
      remark("An administrator creates one with ", code("synod user token NAME"), "."),
    ),
    make(
      "div",
      { class: "card" },
      passwordForm(),
      remark("The password is not stored, so reloading the page logs you out."),
    ),
  );
}
