using System.CommandLine;
using System.CommandLine.Help;

namespace DEngine.Server.CommandLine.Shared;

internal static class HelpAliases
{
    /// <summary>After a command's name, /h and /? are keys, values or paths. The library would print help for them and report success.</summary>
    public static void RemoveSlashes(RootCommand root, IReadOnlyList<string> arguments)
    {
        if (arguments is ["/h" or "/?", ..])
            return;
        ICollection<string> aliases = root.Options.OfType<HelpOption>().Single().Aliases;
        _ = aliases.Remove("/h");
        _ = aliases.Remove("/?");
    }
}
