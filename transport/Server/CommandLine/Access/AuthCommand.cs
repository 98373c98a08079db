using System.CommandLine;
using System.Text.Json.Nodes;

namespace DEngine.Server.CommandLine.Access;

/// <summary><c>auth</c>: the switch that requires logins.</summary>
internal static class AuthCommand
{
    public static Command Build(Terminal terminal) => new("auth", "Require logins, or stop requiring them")
    {
        AccessCommands.Change(terminal, new("enable", "Require a login of every client; the user root gets the role root"), EnableAsync, _ => "authentication is on"),
        AccessCommands.Change(
            terminal, new("disable", "Let every client do everything; users and roles are kept"), (auth, _, token) => auth.DisableAsync(token), _ => "authentication is off"),
        AccessCommands.Define(terminal, new("status", "Say whether logins are required"), async (auth, _, token) =>
        {
            StoreAuthStatus status = await auth.GetStatusAsync(token).ConfigureAwait(false);
            return new([$"authentication is {(status.IsEnabled ? "on" : "off")}"], new JsonObject { ["enabled"] = status.IsEnabled, ["revision"] = status.Revision });
        }),
    };

    private static async Task EnableAsync(StoreAuth auth, ParseResult parsed, CancellationToken cancellationToken)
    {
        try
        {
            await auth.EnableAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidRequestException e) when (e.Code == ErrorCodes.RootRoleMissing)
        {
            await auth.GrantRoleAsync("root", "root", cancellationToken).ConfigureAwait(false);
            await auth.EnableAsync(cancellationToken).ConfigureAwait(false);
        }
    }
}
