using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using DEngine.Server.CommandLine.Shared;
using DEngine.Store;

namespace DEngine.Server.CommandLine.Access;

/// <summary>The <c>role</c> command, which has the same subcommands and options as in etcdctl.</summary>
internal sealed class RoleCommand(Terminal terminal)
{
    public const string Root = "root";

    private readonly Argument<string> _name = new("ROLE") { Description = "The role" };
    private readonly Argument<string> _access = new("ACCESS") { Description = $"read, write or readwrite; with --service: {ServiceAccessText.Allowed}" };
    private readonly Argument<string?> _key = new("KEY") { Description = "The key, or the start of a range", Arity = ArgumentArity.ZeroOrOne };
    private readonly Argument<string?> _end = new("END") { Description = "The end of the range (exclusive)", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<bool> _prefix = new("--prefix") { Description = "All keys that begin with KEY" };
    private readonly Option<bool> _fromKey = new("--from-key") { Description = "All keys greater than or equal to KEY" };
    private readonly Option<string?> _service = new("--service") { Description = "Apply the permission to a service instead of keys", HelpName = "NAME" };
    private readonly Option<string?> _message = new("--message") { Description = "Only this command, query or event of the service", HelpName = "NAME" };

    public static AccessOutput Describe(StoreRole role)
    {
        IReadOnlyList<KeyPermission> permissions = role.Name == Root ? [new KeyPermission(KeyRange.All, KeyAccess.ReadWrite)] : role.Permissions;
        JsonObject json = new() { ["name"] = role.Name, ["permissions"] = new JsonArray([.. permissions.Select(JsonOf)]) };
        if (role.ServicePermissions.Count > 0) json["service_permissions"] = new JsonArray([.. role.ServicePermissions.Select(JsonOf)]);
        return new(
            [
                $"role: {role.Name}",
                .. permissions.Select(given => $"  {NameOf(given.Access)} {Show(given.Keys)}"),
                .. role.ServicePermissions.Select(given => $"  {ServiceAccessText.Of(given.Access)} {Show(given.Service, given.Message)}"),
            ],
            json);
    }

    public Command Build() => new("role", "Add, show, change and delete roles")
    {
        AccessCommands.Change(
            terminal, new("add", "Add a role with no permissions") { _name },
            (auth, parsed, token) => auth.AddRoleAsync(parsed.GetRequiredValue(_name), token), parsed => $"{RoleOf(parsed)} was added"),
        AccessCommands.Change(
            terminal, new("delete", "Delete a role, and revoke it from its users") { _name },
            (auth, parsed, token) => auth.DeleteRoleAsync(parsed.GetRequiredValue(_name), token), parsed => $"{RoleOf(parsed)} was deleted"),
        AccessCommands.Define(terminal, new("get", "Show a role's permissions") { _name }, async (auth, parsed, token) => Describe(
            await auth.GetRoleAsync(parsed.GetRequiredValue(_name), token).ConfigureAwait(false)
            ?? throw new InvalidRequestException($"There is no {RoleOf(parsed)}. `dengine role list` shows the roles.", ErrorCodes.RoleNotFound))),
        AccessCommands.Define(terminal, new("list", "List the roles"), async (auth, _, token) =>
        {
            string[] names = [.. (await auth.ListRolesAsync(token).ConfigureAwait(false)).Select(role => role.Name)];
            return new(names, new JsonObject { ["roles"] = AccessOutput.ArrayOf(names) });
        }),
        AccessCommands.Define(
            terminal,
            new("grant-permission", "Let a role read or write a key or a range, or use a service")
            {
                _name,
                _access,
                _key,
                _end,
                _prefix,
                _fromKey,
                _service,
                _message,
            },
            GrantAsync),
        AccessCommands.Define(
            terminal,
            new("revoke-permission",
                "Revoke the permission on exactly this key, range, service or message") { _name, _key, _end, _prefix, _fromKey, _service, _message },
            RevokeAsync),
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

    private static string Show(string service, string? message) =>
        string.IsNullOrEmpty(message) ? $"service {service}" : $"message {message} of service {service}";

    private static JsonObject JsonOf(ServicePermission given)
    {
        JsonObject json = new() { ["access"] = ServiceAccessText.Of(given.Access), ["service"] = given.Service };
        if (given.Message.Length > 0) json["message"] = given.Message;
        return json;
    }

    /// <summary>Converts a permission to JSON. Its keys use the same fields as in the HTTP API.</summary>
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

    private async Task<AccessOutput> GrantAsync(StoreAuth auth, ParseResult parsed, CancellationToken cancellationToken)
    {
        string role = parsed.GetRequiredValue(_name);
        if (ServiceOf(parsed) is not { } service)
        {
            await auth.GrantPermissionAsync(role, KeysOf(parsed), AccessOf(parsed), cancellationToken).ConfigureAwait(false);
            return AccessOutput.Done($"{RoleOf(parsed)} has the permission {NameOf(AccessOf(parsed))} on {Show(KeysOf(parsed))}");
        }

        ServiceAccess access = ServiceAccessText.TryParse(parsed.GetRequiredValue(_access)) ?? throw new CommandFailedException(
            ExitCode.UsageError, $"ACCESS: found {ScreenText.Quote(parsed.GetRequiredValue(_access))}, allowed with --service: {ServiceAccessText.Allowed}");
        await auth.GrantServicePermissionAsync(role, service, access, parsed.GetValue(_message), cancellationToken).ConfigureAwait(false);
        return AccessOutput.Done($"{RoleOf(parsed)} has the permission {ServiceAccessText.Of(access)} on {Show(service, parsed.GetValue(_message))}");
    }

    private async Task<AccessOutput> RevokeAsync(StoreAuth auth, ParseResult parsed, CancellationToken cancellationToken)
    {
        (string role, string? service, string? message) = (parsed.GetRequiredValue(_name), ServiceOf(parsed), parsed.GetValue(_message));
        if (service is null) await auth.RevokePermissionAsync(role, KeysOf(parsed), cancellationToken).ConfigureAwait(false);
        else await auth.RevokeServicePermissionAsync(role, service, message, cancellationToken).ConfigureAwait(false);
        return AccessOutput.Done($"{RoleOf(parsed)} no longer has the permission on {(service is null ? Show(KeysOf(parsed)) : Show(service, message))}");
    }

    /// <summary>Returns the service's name, or null if the permission is on keys.</summary>
    private string? ServiceOf(ParseResult parsed) => parsed.GetValue(_service) switch
    {
        null when parsed.GetValue(_message) is not null => throw new CommandFailedException(ExitCode.UsageError, "--message needs --service"),
        not null when parsed.GetValue(_key) is not null || parsed.GetValue(_prefix) || parsed.GetValue(_fromKey) =>
            throw new CommandFailedException(ExitCode.UsageError, "specify keys or --service, not both"),
        var service => service,
    };

    private string RoleOf(ParseResult parsed) => $"role {ScreenText.Quote(parsed.GetRequiredValue(_name))}";

    private KeyAccess AccessOf(ParseResult parsed) => parsed.GetRequiredValue(_access).ToUpperInvariant() switch
    {
        "READ" => KeyAccess.Read,
        "WRITE" => KeyAccess.Write,
        "READWRITE" => KeyAccess.ReadWrite,
        _ => throw new CommandFailedException(ExitCode.UsageError,
            $"ACCESS: found {ScreenText.Quote(parsed.GetRequiredValue(_access))}, allowed: read, write or readwrite"),
    };

    private KeyRange KeysOf(ParseResult parsed)
    {
        string key = parsed.GetValue(_key) ?? throw new CommandFailedException(ExitCode.UsageError, "specify KEY or --service NAME");
        return (parsed.GetValue(_end), parsed.GetValue(_prefix), parsed.GetValue(_fromKey)) switch
        {
            (null, false, false) => KeyRange.Key(key),
            (null, true, false) => KeyRange.Prefix(key),
            (null, false, true) => KeyRange.From(key),

            // An empty END, such as one from an unset variable, would make the range unbounded.
            ({ Length: > 0 } end, false, false) => KeyRange.Between(key, end),
            _ => throw new CommandFailedException(ExitCode.UsageError, "specify at most one of END, --prefix and --from-key; END must not be empty"),
        };
    }
}
