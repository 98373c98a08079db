using System.CommandLine;
using System.CommandLine.Help;

namespace DEngine.Server.CommandLine.Shared;

internal static class HelpAliases
{
    /// <summary>
    /// Removes the help aliases /h and /?, unless one is the first argument. After a command's name they are keys, values or paths, and the library would print
    /// help for them and report success.
    /// </summary>
    public static void RemoveSlashes(RootCommand root, IReadOnlyList<string> arguments)
    {
        if (arguments is ["/h" or "/?", ..])
            return;
        ICollection<string> aliases = root.Options.OfType<HelpOption>().Single().Aliases;
        _ = aliases.Remove("/h");
        _ = aliases.Remove("/?");
    }

    /// <summary>
    /// Hides the aliases of commands, so that help shows only one name for each. The library cannot hide an alias, so they are removed between parsing and
    /// printing.
    /// </summary>
    public static void HideOtherSpellings(Command command)
    {
        foreach (Command subcommand in command.Subcommands) subcommand.Aliases.Clear();
    }
}
