using System.CommandLine;

namespace DEngine.Server.CommandLine;

/// <summary>The commands for one task, under one heading of the help.</summary>
internal sealed record CommandGroup(string Heading, IReadOnlyList<Command> Commands);

/// <summary>What <c>dengine --help</c> prints. The library writes the help of each command, but can list commands only under one heading.</summary>
internal static class HelpOverview
{
    private const string Introduction = """
        DEngine is a Raft consensus engine for .NET. It replicates a key-value store and services that you
        write in C#. This program runs a node of the store, and is the command-line client for any cluster.

        Usage: dengine COMMAND [options]

          dengine dev                   start one node to try things out
          dengine put greeting hello    write a key, in a second terminal
          dengine get greeting          read it back
        """;

    private const string Ending = """
        'dengine COMMAND --help' shows a command's options, and 'dengine --version' the version.
        Exit codes: 0 success; 1 negative result; 2 usage error; 3 cluster unavailable or outcome unknown.
        """;

    /// <summary>Writes the overview. Each command gets one row, with the first line of its description.</summary>
    public static void Write(TextWriter output, IReadOnlyList<CommandGroup> groups)
    {
        int width = groups.SelectMany(static group => group.Commands).Max(static command => command.Name.Length);
        output.WriteLine(Introduction);
        foreach (CommandGroup group in groups)
        {
            output.WriteLine();
            output.WriteLine($"{group.Heading}:");
            foreach (Command command in group.Commands)
                output.WriteLine($"  {command.Name.PadRight(width)}  {command.Description!.Split('\r', '\n')[0]}");
        }

        output.WriteLine();
        output.WriteLine(Ending);
    }
}
