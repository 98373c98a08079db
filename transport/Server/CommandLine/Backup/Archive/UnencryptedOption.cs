using System.CommandLine;

namespace DEngine.Server.CommandLine.Archive;

/// <summary>The <c>--allow-unencrypted</c> option of a command that has <c>--from</c>.</summary>
internal static class UnencryptedOption
{
    private const string Name = "--allow-unencrypted";

    public static Option<bool> Make() =>
        new(Name) { Description = "With --archive-key: also read files from before encryption was enabled, which the key cannot authenticate" };

    public static bool IsSet(ParseResult parsed) => parsed.GetValue<bool>(Name);

    /// <summary>Returns the text that repeats the option in a suggested command.</summary>
    public static string Repeat(ParseResult parsed) => IsSet(parsed) ? $" {Name}" : "";
}
