using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Access;

/// <summary><c>role</c>, with the subcommands and options of etcdctl's.</summary>
internal sealed class RoleCommand(Terminal terminal)
{
    public const string Root = "root";

    private readonly Argument<string> _name = new("ROLE") { Description = "The role" };
    private readonly Argument<string> _access = new("ACCESS") { Description = "read, write or readwrite" };
    private readonly Argument<string> _key = new("KEY") { Description = "The key, or the first of a range" };
    private readonly Argument<string?> _end = new("END") { Description = "The first key behind the range", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<bool> _prefix = new("--prefix") { Description = "All keys that begin with KEY" };
    private readonly Option<bool> _fromKey = new("--from-key") { Description = "All keys from KEY on" };

    public static AccessAnswer Describe(StoreRole role)
    {
        IReadOnlyList<KeyPermission> permissions = role.Name == Root ? [new KeyPermission(KeyRange.All, KeyAccess.ReadWrite)] : role.Permissions;
        return new(
            [$"role: {role.Name}", .. permissions.Select(given => $"  {NameOf(given.Access)} {Show(given.Keys)}")],
            new JsonObject { ["name"] = role.Name, ["permissions"] = new JsonArray([.. permissions.Select(JsonOf)]) });
    }

    public Command Build() => new("role", "Add, show, change and delete roles")
    {
        AccessCommands.Change(
            terminal, new("add", "Add a role without a permission") { _name },
            (auth, parsed, token) => auth.AddRoleAsync(parsed.GetRequiredValue(_name), token), parsed => $"{RoleOf(parsed)} is added"),
        AccessCommands.Change(
            terminal, new("delete", "Delete a role, and take it from its users") { _name },
            (auth, parsed, token) => auth.DeleteRoleAsync(parsed.GetRequiredValue(_name), token), parsed => $"{RoleOf(parsed)} is deleted"),
        AccessCommands.Define(terminal, new("get", "Show a role's permissions") { _name }, async (auth, parsed, token) => Describe(
            await auth.GetRoleAsync(parsed.GetRequiredValue(_name), token).ConfigureAwait(false)
            ?? throw new InvalidRequestException($"There is no {RoleOf(parsed)}. `dengine role list` shows the roles.", ErrorCodes.RoleNotFound))),
        AccessCommands.Define(terminal, new("list", "List the roles"), async (auth, _, token) =>
        {
            string[] names = [.. (await auth.ListRolesAsync(token).ConfigureAwait(false)).Select(role => role.Name)];
            return new(names, new JsonObject { ["roles"] = AccessAnswer.ArrayOf(names) });
        }),
        AccessCommands.Change(
            terminal, new("grant-permission", "Let a role read or write a key or a range") { _name, _access, _key, _end, _prefix, _fromKey },
            (auth, parsed, token) => auth.GrantPermissionAsync(parsed.GetRequiredValue(_name), KeysOf(parsed), AccessOf(parsed), token),
            parsed => $"{RoleOf(parsed)} has the permission {NameOf(AccessOf(parsed))} on {Show(KeysOf(parsed))}"),
        AccessCommands.Change(
            terminal, new("revoke-permission", "Take back the permission on exactly this key or range") { _name, _key, _end, _prefix, _fromKey },
            (auth, parsed, token) => auth.RevokePermissionAsync(parsed.GetRequiredValue(_name), KeysOf(parsed), token),
            parsed => $"{RoleOf(parsed)} no longer has the permission on {Show(KeysOf(parsed))}"),
    };

    private static string NameOf(KeyAccess access) => access == KeyAccess.Read ? "read" : access == KeyAccess.Write ? "write" : "readwrite";

    private static bool IsPrefix(KeyRange keys) => !keys.IsSingleKey && KeyRange.Prefix(keys.Start).End.Span.SequenceEqual(keys.End.Span);

    private static string Show(KeyRange keys)
    {
        string start = ScreenText.Show(keys.Start.Span);
        return keys.IsSingleKey ? $"key {start}"
            : keys is { Start.IsEmpty: true, End.IsEmpty: true } ? "all keys"
            : IsPrefix(keys) ? $"prefix {start}"
            : keys.End.IsEmpty ? $"keys from {start} on"
            : $"keys from {start} to before {ScreenText.Show(keys.End.Span)}";
    }

    /// <summary>The keys have the fields of the HTTP API.</summary>
    private static JsonObject JsonOf(KeyPermission given)
    {
        KeyRange keys = given.Keys;
        bool hasEnd = !keys.End.IsEmpty && !IsPrefix(keys);
        bool isText = Utf8.IsValid(keys.Start.Span) && (!hasEnd || Utf8.IsValid(keys.End.Span));
        JsonObject json = new() { ["access"] = NameOf(given.Access), [keys.IsSingleKey ? "key" : IsPrefix(keys) ? "prefix" : "start"] = TextOf(keys.Start) };
        if (hasEnd) json["end"] = TextOf(keys.End);
        if (!isText) json["key_encoding"] = "base64";
        return json;

        string TextOf(ReadOnlyMemory<byte> key) => isText ? Encoding.UTF8.GetString(key.Span) : Convert.ToBase64String(key.Span);
    }

    private string RoleOf(ParseResult parsed) => $"role {ScreenText.Quote(parsed.GetRequiredValue(_name))}";

    private KeyAccess AccessOf(ParseResult parsed) => parsed.GetRequiredValue(_access).ToUpperInvariant() switch
    {
        "READ" => KeyAccess.Read,
        "WRITE" => KeyAccess.Write,
        "READWRITE" => KeyAccess.ReadWrite,
        _ => throw new CommandFailedException(ExitCode.WrongUse, $"ACCESS: found {ScreenText.Quote(parsed.GetRequiredValue(_access))}, allowed: read, write or readwrite"),
    };

    private KeyRange KeysOf(ParseResult parsed)
    {
        string key = parsed.GetRequiredValue(_key);
        return (parsed.GetValue(_end), parsed.GetValue(_prefix), parsed.GetValue(_fromKey)) switch
        {
            (null, false, false) => KeyRange.Key(key),
            (null, true, false) => KeyRange.Prefix(key),
            (null, false, true) => KeyRange.From(key),

            // An empty END, as from a variable that is not set, would open the range.
            ({ Length: > 0 } end, false, false) => KeyRange.Between(key, end),
            _ => throw new CommandFailedException(ExitCode.WrongUse, "give at most one of END, --prefix and --from-key, and no empty END"),
        };
    }
}
