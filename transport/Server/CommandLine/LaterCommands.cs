using System.CommandLine;

namespace DEngine.Server.CommandLine;

/// <summary>Commands of later versions. They are listed here so that trying one gives the reason and not a syntax error.</summary>
internal static class LaterCommands
{
    public static IEnumerable<Command> All(Terminal terminal)
    {
        yield return Later("watch", "watching keys is not in this version; read them again with 'dengine get' or 'dengine scan'");

        Command Later(string name, string reason)
        {
            Argument<string[]> anything = new("ARGUMENTS") { Arity = ArgumentArity.ZeroOrMore, Hidden = true };
            Command command = new(name, "(not in this version)") { anything };
            command.SetAction(_ => terminal.Fail(ExitCode.WrongUse, $"{name}: {reason}"));
            return command;
        }
    }
}
