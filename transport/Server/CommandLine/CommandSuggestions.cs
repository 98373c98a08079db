using System.CommandLine;
using DEngine.Configuration.Loading;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine;

/// <summary>Suggests the command that the user probably meant. It is never run in place of what was typed, because its arguments may differ.</summary>
internal static class CommandSuggestions
{
    private const int TyposMax = 2;

    /// <summary>What users type out of habit from etcdctl, or as a guess. A two-word match takes priority over a match of the first word alone.</summary>
    private static readonly (string Meant, string[] Typed)[] Table =
    [
        ("start", ["run", "serve", "server"]),
        ("put", ["set"]),
        ("delete", ["rm"]),
        ("scan", ["ls", "list", "keys", "range"]),
        ("lock", ["elect"]),
        ("compact", ["compaction"]),
        ("lease revoke", ["revoke"]),
        ("machine", ["service", "services"]),
        ("cluster", ["member", "members", "endpoint", "alarm", "health", "info", "cluster status", "cluster health"]),
        ("join", ["member add", "member update"]),
        ("promote", ["member promote"]),
        ("remove", ["member remove"]),
        ("transfer", ["move-leader"]),
        ("snapshot save", ["save", "backup save", "backup create"]),
        ("snapshot restore", ["restore", "backup restore"]),
        ("snapshot inspect", ["snapshot status", "snapshot verify", "backup inspect"]),
        ("backup", ["archive"]),
        ("backup list", ["snapshot list", "backup status"]),
        ("revert", ["undo", "rollback"]),
        ("--version", ["version"]),
    ];

    /// <summary>
    /// Returns the error for an unknown command. Returns null if the first words name a command, or if an option comes before the end of the command's name.
    /// </summary>
    public static string? ErrorOf(Command root, IReadOnlyList<string> arguments)
    {
        (Command command, string path) = (root, "");
        foreach (string word in arguments.TakeWhile(static word => word is not (['-', ..] or "/h" or "/?")))
        {
            if (command.Subcommands.FirstOrDefault(known => known.Name == word || known.Aliases.Contains(word)) is { } named)
            {
                (command, path) = (named, $"{path}{named.Name} ");
                continue;
            }

            if (command is { Arguments.Count: > 0, Subcommands.Count: > 0 }) return null;
            string[] names = [.. command.Subcommands.Select(static known => known.Name)];
            string? meant = Find(string.Join(' ', arguments.Take(2))) ?? Find(arguments[0]) ?? (Nearest(word, names) is { } near ? path + near : null);
            if (meant is null && names.Length == 0) return null;
            string choice = command == root || names.Length == 0 ? "Run 'dengine --help' for a list of commands"
                : $"The subcommands of 'dengine {path.TrimEnd()}' are {string.Join(", ", names)}";
            return $"{ScreenText.Quote(path + word)} is not a command{(meant is null ? "." : $"; did you mean '{meant}'?")} {choice}";
        }

        return null;
    }

    /// <summary>
    /// Returns the closest known name, or null if none is close, because a wrong guess would send users to a command that does something else.
    /// </summary>
    public static string? Nearest(string name, IEnumerable<string> known) => known
        .Select(candidate => (Name: candidate, Typos: NearestName.Distance(name.ToLowerInvariant(), candidate)))
        .Where(candidate => (candidate.Typos <= TyposMax && candidate.Typos < name.Length)
            || (name.Length > 3 && candidate.Name.StartsWith(name, StringComparison.Ordinal)))
        .OrderBy(candidate => candidate.Typos).Select(candidate => candidate.Name).FirstOrDefault();

    private static string? Find(string typed) => Table.Where(row => row.Typed.Contains(typed)).Select(static row => row.Meant).FirstOrDefault();
}
