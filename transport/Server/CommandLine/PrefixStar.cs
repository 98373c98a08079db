using System.CommandLine;
using DEngine.Server.CommandLine.Quotas;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine;

/// <summary>
/// Warns about a prefix that is written the way <c>dengine top</c> prints it, such as <c>shop/*</c>. The command still runs, because keys may contain an
/// asterisk, and scripts may rely on that.
/// </summary>
internal static class PrefixStar
{
    /// <returns>The warning, or null if the command takes no prefix, or its prefix does not end with an asterisk.</returns>
    public static string? WarningOf(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        Option? option = command.Options.FirstOrDefault(static option => option.Name == "--prefix");
        bool isQuotaCommand = command.Parents.Any(static parent => parent.Name == "quota");

        // These two commands remove a permission or a quota that was created with an asterisk by accident, so they need the asterisk.
        if (command.Name == "revoke-permission" || (isQuotaCommand && command.Name == "remove")) return null;
        if ((QuotaSubject.PrefixOf(parsed) ?? PrefixOf(parsed, option)) is not [.., '*'] given) return null;
        string flag = option is Option<bool> isPrefix && !parsed.GetValue(isPrefix) ? " with --prefix" : "";
        string undo = isQuotaCommand ? $", and remove this quota with: dengine quota remove prefix {ScreenText.Quote(given)}" : "";
        return $"'*' is not a wildcard, so {ScreenText.Quote(given)} matches only keys that contain a literal '*'. "
            + $"To match the other keys, use the prefix {ScreenText.Quote(given.TrimEnd('*'))}{flag}{undo}";
    }

    /// <summary>
    /// Returns the command's prefix. It is the value of <c>--prefix</c>, the KEY of a command that has <c>--prefix</c> as a flag, or the PREFIX argument.
    /// </summary>
    private static string? PrefixOf(ParseResult parsed, Option? option)
    {
        if (option is Option<string>) return parsed.GetResult(option) is { Tokens: [var value] } ? value.Value : null;
        Argument? argument = parsed.CommandResult.Command.Arguments.FirstOrDefault(argument => argument.Name == (option is null ? "PREFIX" : "KEY"));
        return argument is not null && parsed.GetResult(argument) is { Tokens: [var key] } ? key.Value : null;
    }
}
