using System.CommandLine;
using System.Text.Json.Nodes;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Access;

/// <summary>The <c>user</c> command, which has the same subcommands and options as in etcdctl.</summary>
internal sealed class UserCommand(Terminal terminal)
{
    private readonly Argument<string> _name = new("NAME") { Description = "The user" };
    private readonly Argument<string> _nameAndPassword = new("NAME[:PASSWORD]")
    {
        Description = "The user. If the password is omitted, it is prompted for or read from standard input",
    };
    private readonly Argument<string> _role = new("ROLE") { Description = "The role" };
    private readonly Option<bool> _noPassword = new("--no-password")
    {
        Description = "Create the user without a password; it can authenticate only with a client certificate that has its name",
    };
    private readonly Option<string> _password = new("--new-user-password")
    {
        Description = "The password; NAME may then contain a colon",
        HelpName = "PASSWORD",
    };
    private readonly Option<bool> _detail = new("--detail") { Description = "Also show the permissions of the user's roles" };

    private readonly Option<bool> _interactive = new("--interactive")
    {
        Description = "If false, read the password from standard input instead of prompting, even in a terminal",
        DefaultValueFactory = _ => true,
    };

    public Command Build() => new("user", "Add, show, change and delete users")
    {
        AccessCommands.Define(terminal, new("add", "Add a user with no roles") { _nameAndPassword, _noPassword, _password, _interactive }, AddAsync),
        AccessCommands.Change(
            terminal, new("delete", "Delete a user, and end its sessions and watches") { _name },
            (auth, parsed, token) => auth.DeleteUserAsync(parsed.GetRequiredValue(_name), token), parsed => $"user {Quoted(parsed, _name)} was deleted"),
        AccessCommands.Define(terminal, new("get", "Show a user's roles") { _name, _detail }, GetAsync),
        AccessCommands.Define(terminal, new("list", "List the users"), async (auth, _, token) =>
        {
            string[] names = [.. (await auth.ListUsersAsync(token).ConfigureAwait(false)).Select(user => user.Name)];
            return new(names, new JsonObject { ["users"] = AccessOutput.ArrayOf(names) });
        }),
        AccessCommands.Change(
            terminal, new("passwd", "Change a user's password, and end its sessions") { _name, _interactive },
            (auth, parsed, token) => auth.ChangePasswordAsync(parsed.GetRequiredValue(_name), ReadPassword(parsed, parsed.GetRequiredValue(_name)), token),
            parsed => $"user {Quoted(parsed, _name)} has a new password"),
        AccessCommands.Change(
            terminal, new("grant-role", "Grant a role to a user") { _name, _role },
            (auth, parsed, token) => auth.GrantRoleAsync(parsed.GetRequiredValue(_name), parsed.GetRequiredValue(_role), token),
            parsed => $"user {Quoted(parsed, _name)} has the role {Quoted(parsed, _role)}"),
        AccessCommands.Change(
            terminal, new("revoke-role", "Revoke a role from a user") { _name, _role },
            (auth, parsed, token) => auth.RevokeRoleAsync(parsed.GetRequiredValue(_name), parsed.GetRequiredValue(_role), token),
            parsed => $"user {Quoted(parsed, _name)} no longer has the role {Quoted(parsed, _role)}"),
    };

    private static string Quoted(ParseResult parsed, Argument<string> argument) => ScreenText.Quote(parsed.GetRequiredValue(argument));

    private static CommandFailedException UsageError(string message) => new(ExitCode.UsageError, $"{message}. Nothing was changed.");

    private async Task<AccessOutput> AddAsync(StoreAuth auth, ParseResult parsed, CancellationToken cancellationToken)
    {
        (string name, string? password) = (parsed.GetRequiredValue(_nameAndPassword), parsed.GetValue(_password));
        if (password is null && name.Split(':', 2) is [var before, var behind]) (name, password) = (before, behind);
        if (!parsed.GetValue(_noPassword)) password ??= ReadPassword(parsed, name);
        else if (password is not null) throw UsageError("specify a password or --no-password, not both");
        await auth.AddUserAsync(name, password, cancellationToken).ConfigureAwait(false);
        return AccessOutput.Done($"user {ScreenText.Quote(name)} was added");
    }

    private async Task<AccessOutput> GetAsync(StoreAuth auth, ParseResult parsed, CancellationToken cancellationToken)
    {
        StoreUser user = await auth.GetUserAsync(parsed.GetRequiredValue(_name), cancellationToken).ConfigureAwait(false)
            ?? throw new InvalidRequestException($"There is no user {Quoted(parsed, _name)}. `dengine user list` shows the users.", ErrorCodes.UserNotFound);
        List<string> lines = [$"user: {user.Name}{(user.HasPassword ? "" : " (no password)")}", $"roles: {string.Join(' ', user.Roles)}"];
        JsonObject json = new() { ["name"] = user.Name, ["has_password"] = user.HasPassword, ["roles"] = AccessOutput.ArrayOf(user.Roles) };
        if (!parsed.GetValue(_detail)) return new(lines, json);

        List<AccessOutput> roles = [];
        foreach (string role in user.Roles)
        {
            // The root role can be granted without having been added, and other users may not request a role that does not exist.
            StoreRole? found = role == RoleCommand.Root ? null : await auth.GetRoleAsync(role, cancellationToken).ConfigureAwait(false);
            roles.Add(RoleCommand.Describe(found ?? new StoreRole(role, [])));
        }

        json["details"] = new JsonArray([.. roles.Select(role => role.Json)]);
        return new([.. lines, .. roles.SelectMany(role => role.Lines)], json);
    }

    private string ReadPassword(ParseResult parsed, string name) => SecretPrompt.ReadNewPassword(terminal, name, mayAsk: parsed.GetValue(_interactive));
}
