using System.CommandLine;

namespace DEngine.Server.CommandLine;

/// <summary>Commands of later versions. They are listed here so that trying one gives the reason and not a syntax error.</summary>
internal static class LaterCommands
{
    private const string Description = "(not in this version)";

    public static IEnumerable<Command> All(Terminal terminal)
    {
        yield return Later("watch", "watching keys is not in this version; read them again with 'dengine get' or 'dengine scan'", isHidden: false);
        yield return Later("txn", "transactions are not in this version; 'dengine cas' compares and writes one key", isHidden: true);
        yield return Later("lease", "keys that expire are not in this version", isHidden: true);

        Command Later(string name, string reason, bool isHidden)
        {
            Argument<string[]> anything = new("ARGUMENTS") { Arity = ArgumentArity.ZeroOrMore, Hidden = true };
            Command command = new(name, Description) { anything };
            command.Hidden = isHidden;
            command.SetAction(_ => terminal.Fail(ExitCode.WrongUse, $"{name}: {reason}"));
            return command;
        }
    }

    public static bool Has(Command command) => command.Description == Description;
}
