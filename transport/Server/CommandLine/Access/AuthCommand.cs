using System.CommandLine;
using System.Text.Json.Nodes;

namespace DEngine.Server.CommandLine.Access;

/// <summary>The <c>auth</c> command, which enables or disables authentication.</summary>
internal static class AuthCommand
{
    public static Command Build(Terminal terminal) => new("auth", "Enable or disable authentication")
    {
        AccessCommands.Change(
            terminal, new("enable", "Require every client to authenticate; the root user is granted the root role"),
            EnableAsync, _ => "authentication is enabled"),
        AccessCommands.Change(
            terminal, new("disable", "Disable authentication, which gives every client full access; users and roles are kept"),
            (auth, _, token) => auth.DisableAsync(token), _ => "authentication is disabled"),
        AccessCommands.Define(terminal, new("status", "Show whether authentication is enabled"), async (auth, _, token) =>
        {
            StoreAuthStatus status = await auth.GetStatusAsync(token).ConfigureAwait(false);
            return new(
                [$"authentication is {(status.IsEnabled ? "enabled" : "disabled")}"],
                new JsonObject { ["enabled"] = status.IsEnabled, ["revision"] = status.Revision });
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
