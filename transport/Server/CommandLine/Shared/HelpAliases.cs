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
    /// Hides aliases, so that help shows only one name for each command and option, and an option's short form. The other spellings exist only to keep scripts
    /// working. The library cannot hide an alias, so they are removed between parsing and printing.
    /// </summary>
    public static void HideOtherSpellings(Command command)
    {
        foreach (Command subcommand in command.Subcommands) subcommand.Aliases.Clear();
        foreach (Option option in command.Options)
        {
            foreach (string alias in option.Aliases.Where(static alias => alias.StartsWith("--", StringComparison.Ordinal)).ToArray())
                _ = option.Aliases.Remove(alias);
        }
    }
}
